/** Tests bugs in `due` and `onDue`. They occur on all nodes at the same entry, so they must not stop any node. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Random, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import * as Codecs from "../../../../src/internal/service/format/codecs.ts"
import { DueHandlers } from "../../../../src/internal/service/machine/dueHandlers.ts"
import * as TypedCluster from "../../../clusters/TypedCluster.ts"
import * as TypedNodes from "../../../clusters/TypedNodes.ts"
import { settle } from "../../../fixtures/VirtualTime.ts"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: {}, success: Schema.Int }) },
  queries: {}
}) {}

const fail = (): never => {
  throw new Error("a bug")
}

const past = (total: number) => total > 0 ? 1 : Infinity
const same = (total: number) => total

const bugs: ReadonlyArray<readonly [string, Replicated.LayerOptions<number>, RegExp | undefined]> = [
  ["due throws", { due: fail, onDue: same }, /the due function of app\/Counter threw, so nothing is due/],
  ["due returns NaN", { due: () => Number.NaN, onDue: fail }, /the due function of app\/Counter returned NaN/],
  ["onDue throws", { due: past, onDue: fail }, /the onDue function of app\/Counter threw; the state is unchanged/],
  [
    "onDue returns a state that cannot be stored in a snapshot",
    { due: past, onDue: () => Number.NaN },
    /the onDue function of app\/Counter returned a state that cannot be stored in a snapshot: .*NaN/
  ],
  ["a change stays due after it was applied", { due: past, onDue: same }, undefined]
]

describe("a cluster keeps running", () => {
  it.effect.each(bugs)("if %s", ([, options, line]) => {
    const log = TypedNodes.logged()
    const version = Counter.toLayer(0, { Add: (total) => [total + 1, total + 1] }, options)
    return Effect.gen(function*() {
      const { rafts, start } = yield* TypedCluster.make()
      const [one] = yield* Effect.forEach(TypedCluster.ids, (id) => start(id, version))
      const { Add } = Context.get(one ?? assert.fail("the node is not running"), Counter)
      assert.strictEqual(yield* settle(Add()), 1)
      yield* TestClock.adjust("2 seconds")
      const before = yield* Effect.forEach(rafts(), ({ status }) => status)
      yield* TestClock.adjust("10 seconds")
      const after = yield* Effect.forEach(rafts(), ({ status }) => status)

      assert.strictEqual(yield* settle(Add()), 2)
      assert.deepStrictEqual(after.map(({ stopped }) => stopped), [undefined, undefined, undefined])
      // The leader must not fill the log with timestamps that change nothing.
      assert.isAtMost((after[0]?.commit ?? 0) - (before[0]?.commit ?? 0), 12)
      if (line !== undefined) {
        assert.strictEqual(log.lines.filter((each) => line.test(each)).length, 3, log.lines.join("\n"))
      }
    }).pipe(Effect.provide(log.layer), Random.withSeed("timed changes"))
  })
})

const rulesOf = (state: Schema.Codec<unknown, unknown>) => Codecs.make({ state, commands: {} }).rules

it.effect("a changed state that fails a check is kept, and logged once", () => {
  const { layer, lines } = TypedNodes.logged()
  return Effect.gen(function*() {
    const logged: Array<Effect.Effect<void>> = []
    const changes = new DueHandlers({
      id: "app/Counter",
      rules: rulesOf(Schema.Int.check(Schema.isLessThan(5, { message: "it is too large" }))),
      due: undefined,
      onDue: () => 5,
      log: (line) => void logged.push(line)
    })
    assert.deepStrictEqual([changes.change(1, 0, []), changes.change(1, 0, [])], [5, 5])
    yield* Effect.all(logged)
    assert.lengthOf(lines, 1)
    assert.match(
      lines.join(),
      /the onDue function of app\/Counter returned a state that fails a check: it is too large/
    )
  }).pipe(Effect.provide(layer))
})

it("a stack overflow in due or onDue is rethrown, because other nodes may have a larger stack", () => {
  const exhausted = () => {
    throw new RangeError("Maximum call stack size exceeded")
  }
  const rules = rulesOf(Schema.Any)
  const changes = new DueHandlers({ id: "app/Counter", rules, due: exhausted, onDue: exhausted, log: () => {} })
  assert.throws(() => changes.dueOf(1, ["app/Counter+due"]), RangeError)
  assert.throws(() => changes.change(1, 0, []), RangeError)
})

it("due is called once per state change, because it may scan the whole state", () => {
  const calls: Array<unknown> = []
  const due = (state: unknown) => calls.push(state)
  const rules = rulesOf(Schema.Any)
  const changes = new DueHandlers({ id: "app/Counter", rules, due, onDue: undefined, log: () => {} })
  assert.deepStrictEqual(["a", "a", "b", "b", "a"].map((state) => changes.dueOf(state, ["app/Counter+due"])), [
    1,
    1,
    2,
    2,
    3
  ])
  assert.deepStrictEqual(calls, ["a", "b", "a"])
})

it("an earlier warning about onDue does not hide its exception", () => {
  let lines = 0
  const changes = new DueHandlers({
    id: "app/Counter",
    rules: rulesOf(Schema.Int.check(Schema.isLessThan(5))),
    due: undefined,
    onDue: (state) => state === 1 ? 5 : fail(),
    log: () => void lines++
  })
  for (const state of [1, 5, 1, 5]) changes.change(state, 0, [])
  assert.strictEqual(lines, 2)
})
