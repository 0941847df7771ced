/** No trial precedes a command here, as on a busy node. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Schema } from "effect"
import { Replicated } from "effect-raft"
import { nanoid } from "nanoid"
import { randomBytes, randomInt, randomUUID } from "node:crypto"
import { afterEach, beforeEach, vi } from "vitest"
import { countDraws } from "../../../../src/internal/primitives/builtIns.ts"
import { CommandTrials } from "../../../../src/internal/service/machine/commandTrials.ts"
import { defectOf, scenario } from "./Scripted.ts"

// Each test starts with a new, seeded `Math.random`.
beforeEach(countDraws)
beforeEach(() => void vi.spyOn(CommandTrials.prototype, "run").mockReturnValue(undefined))
afterEach(() => void vi.restoreAllMocks())

const state = Schema.Array(Schema.String)

/** The command `n` stores the value of the source at that index. */
const sources: ReadonlyArray<() => unknown> = [
  () => randomUUID(),
  () => crypto.randomUUID(),
  () => randomBytes(8).toString("hex"),
  () => crypto.getRandomValues(new Uint32Array(2)),
  () => Math.random(),
  () => Math.random() < 0.001,
  () => Math.random() > 0.999,
  () => randomInt(2)
]

it.effect("a committed command that stores a random value fails on every member, and in a replay", () =>
  scenario(
    { state, initial: [], run: (all, n) => [[...all, String(sources[n]?.() ?? "fixed")], 0] },
    function*({ agreed, run }) {
      for (const n of sources.keys()) assert.include(yield* defectOf(run(n)), "depends on a random value", `${n}`)
      yield* run(-1)
      assert.deepStrictEqual(yield* agreed, ["fixed"])
    }
  ))

/** The result does not depend on the pivots. */
const sort = (all: ReadonlyArray<string>): ReadonlyArray<string> => {
  const pivot = all[Math.floor(Math.random() * all.length)]
  if (pivot === undefined) return all
  return [...sort(all.filter((each) => each < pivot)), pivot, ...sort(all.filter((each) => each > pivot))]
}

const drawTwoDigits = () => {
  const digits = new Set<number>()
  while (digits.size < 2) digits.add(Math.floor(Math.random() * 10))
  return digits.size
}

it.effect("a command whose state does not depend on its draws succeeds", () =>
  scenario({
    state,
    initial: [],
    run: (all, n) => [sort([...all, `${n}`]), [nanoid(200).length, randomUUID().length, drawTwoDigits()]]
  }, function*({ agreed, run }) {
    for (const n of [3, 1, 4, 5, 9, 2]) assert.deepStrictEqual(yield* run(n), [200, 36, 2])
    assert.strictEqual((yield* agreed).join(""), "123459")
  }))

it.effect("the bias makes no temporary keys collide", () =>
  scenario({
    state: Schema.Int,
    initial: 0,
    run: (sum) => [sum + new Set([1, 2, 3, 4].map(() => Math.random().toString(36).slice(2, 7))).size, 0]
  }, function*({ agreed, run }) {
    for (let count = 0; count < 3; count++) yield* run()
    assert.strictEqual(yield* agreed, 12)
  }))

/** Returns a function that applies one command to a sealed state machine, and returns its reply. */
const applierOf = Effect.fnUntraced(function*<S>(schema: Schema.Codec<S, unknown>, initial: S, run: (state: S) => S) {
  const commands = { Run: Replicated.command({}) }
  const Service = Replicated.Service()("app/Draws", { state: schema, commands, queries: {} })
  const machine = yield* Service.toLayer(initial, { Run: (current) => [run(current), undefined] }).machine
  yield* machine.agree!(machine.abilities ?? [])
  const command = { payload: new TextEncoder().encode(`["Run",{}]`), position: { term: 1, index: 1 }, now: 0 }
  return Effect.map(machine.apply([command]), ([reply]) => reply)
})

it.effect("a slow handler that draws runs only twice more", () =>
  Effect.gen(function*() {
    let runs = 0
    const apply = yield* applierOf(Schema.Int, 0, (count) => {
      runs++
      return count + Math.ceil(Math.random())
    })
    const clock: Clock.Clock = Object.create(yield* Clock.Clock, {
      monotonicTimeNanosUnsafe: { value: () => BigInt(runs) * 100_000_000n }
    })
    assert.isUndefined(yield* Effect.provideService(apply, Clock.Clock, clock))
    assert.strictEqual(runs, 3)
  }))

it.effect("a draw does not copy a large state that cannot be frozen, and a stored one still fails", () =>
  Effect.gen(function*() {
    const Files = Schema.Struct({ name: Schema.String, files: Schema.Array(Schema.Uint8Array) })
    const initial = { name: "", files: Array.from({ length: 20 }, () => new Uint8Array(65_536)) }
    const seen = new Set<unknown>()
    const apply = yield* applierOf(Files, initial, ({ files }) => {
      seen.add(files[0])
      return { name: randomUUID(), files }
    })
    assert.include(String(Object(yield* apply).defect), "depends on a random value")
    assert.strictEqual(seen.size, 1)
  }))

it.effect("the further runs of a handler write to copies of small bytes", () =>
  Effect.gen(function*() {
    let stored: Uint8Array | undefined
    const apply = yield* applierOf(Schema.Uint8Array, new Uint8Array(1), (bytes) => {
      stored ??= bytes
      return bytes.fill(bytes[0]! + Math.ceil(Math.random()))
    })
    yield* apply
    assert.deepStrictEqual(stored, Uint8Array.of(1))
  }))
