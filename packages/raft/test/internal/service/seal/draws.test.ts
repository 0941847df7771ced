/** No trial precedes a command here, as on a busy node. */
import { assert, it } from "@effect/vitest"
import { Schema } from "effect"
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
