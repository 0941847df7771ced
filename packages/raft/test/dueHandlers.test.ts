/** Mistakes in what changes a state without a command. All nodes make them at the same entry, and none may stop. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Random, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { DueHandlers } from "../src/internal/service/dueHandlers.ts"
import * as TypedCluster from "./TypedCluster.ts"
import * as TypedNodes from "./TypedNodes.ts"
import { settle } from "./VirtualTime.ts"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: {}, success: Schema.Int }) },
  queries: {}
}) {}

const fail = (): never => {
  throw new Error("a mistake")
}

const past = (total: number) => total > 0 ? 1 : Infinity
const same = (total: number) => total

const mistakes: ReadonlyArray<readonly [string, Replicated.LayerOptions<number>, RegExp | undefined]> = [
  ["due throws", { due: fail, onDue: same }, /the due of app\/Counter threw, so nothing is due/],
  ["due returns NaN", { due: () => Number.NaN, onDue: fail }, /the due of app\/Counter returned NaN/],
  ["onDue throws", { due: past, onDue: fail }, /the onDue of app\/Counter threw; the state stays as it was/],
  [
    "onDue returns a state that no snapshot holds",
    { due: past, onDue: () => Number.NaN },
    /the onDue of app\/Counter returned a state that a snapshot cannot hold: .*NaN/
  ],
  ["a change stays due after it was made", { due: past, onDue: same }, undefined]
]

describe("a cluster goes on", () => {
  it.effect.each(mistakes)("if %s", ([, options, line]) => {
    const log = TypedNodes.logged()
    const release = Counter.toLayer(0, { Add: (total) => [total + 1, total + 1] }, options)
    return Effect.gen(function*() {
      const { rafts, start } = yield* TypedCluster.make()
      const [one] = yield* Effect.forEach(TypedCluster.ids, (id) => start(id, release))
      const { Add } = Context.get(one ?? assert.fail("it does not run"), Counter)
      assert.strictEqual(yield* settle(Add()), 1)
      yield* TestClock.adjust("2 seconds")
      const before = yield* Effect.forEach(rafts(), ({ status }) => status)
      yield* TestClock.adjust("10 seconds")
      const after = yield* Effect.forEach(rafts(), ({ status }) => status)

      assert.strictEqual(yield* settle(Add()), 2)
      assert.deepStrictEqual(after.map(({ stopped }) => stopped), [undefined, undefined, undefined])
      // The leader must not fill the log with times that change nothing.
      assert.isAtMost((after[0]?.commit ?? 0) - (before[0]?.commit ?? 0), 12)
      if (line !== undefined) {
        assert.strictEqual(log.lines.filter((each) => line.test(each)).length, 3, log.lines.join("\n"))
      }
    }).pipe(Effect.provide(log.layer), Random.withSeed("timed changes"))
  })
})

it.effect("a changed state that fails a check is kept, and logged once", () => {
  const { layer, lines } = TypedNodes.logged()
  return Effect.gen(function*() {
    const logged: Array<Effect.Effect<void>> = []
    const changes = new DueHandlers({
      id: "app/Counter",
      codecs: {
        checkState: (_, __, onInvalid) => void onInvalid("it is too large"),
        stripUnknown: (_, state) => state
      },
      due: undefined,
      onDue: () => 5,
      log: (line) => void logged.push(line)
    })
    assert.deepStrictEqual([changes.change(1, 0), changes.change(1, 0)], [5, 5])
    yield* Effect.all(logged)
    assert.lengthOf(lines, 1)
    assert.match(lines.join(), /the onDue of app\/Counter returned a state that fails a check: it is too large/)
  }).pipe(Effect.provide(layer))
})

it("a service that has used up the stack is no mistake of its own, because other nodes may have more", () => {
  const exhausted = () => {
    throw new RangeError("Maximum call stack size exceeded")
  }
  const codecs = { checkState: () => undefined, stripUnknown: (_: unknown, state: unknown) => state }
  const changes = new DueHandlers({ id: "app/Counter", codecs, due: exhausted, onDue: exhausted, log: () => {} })
  assert.throws(() => changes.dueOf(1), RangeError)
  assert.throws(() => changes.change(1, 0), RangeError)
})

it("a service says once what is due in a state, for it may have to look at all of it", () => {
  const asked: Array<unknown> = []
  const due = (state: unknown) => asked.push(state)
  const codecs = { checkState: () => undefined, stripUnknown: (_: unknown, state: unknown) => state }
  const changes = new DueHandlers({ id: "app/Counter", codecs, due, onDue: undefined, log: () => {} })
  assert.deepStrictEqual(["a", "a", "b", "b", "a"].map((state) => changes.dueOf(state)), [1, 1, 2, 2, 3])
  assert.deepStrictEqual(asked, ["a", "b", "a"])
})
