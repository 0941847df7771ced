/** Tests bugs in `due` and `onDue`. They occur on all nodes at the same entry, so they must not stop any node. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Random, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { settle } from "../../../../../../test/fixtures/VirtualTime.ts"
import { Calendar, withoutNode } from "../../../../src/internal/clocks/calendar.ts"
import * as Codecs from "../../../../src/internal/service/format/codecs.ts"
import { DueHandlers, type Options } from "../../../../src/internal/service/machine/dueHandlers.ts"
import { EntryClock } from "../../../../src/internal/service/seal/entryClock.ts"
import { capabilities } from "../../../../src/internal/state/normalize/ruleCapabilities.ts"
import * as TypedCluster from "../../../clusters/TypedCluster.ts"
import * as TypedNodes from "../../../clusters/TypedNodes.ts"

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

const unsealed = { entryClock: new EntryClock(), isSealed: () => false }

const rulesOf = (state: Schema.Codec<unknown, unknown>) => Codecs.make({ state, commands: {} }).rules

it.effect("a changed state that fails a check is kept, and logged once", () => {
  const { layer, lines } = TypedNodes.logged()
  return Effect.gen(function*() {
    const logged: Array<Effect.Effect<void>> = []
    const changes = new DueHandlers({
      ...unsealed,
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
  const changes = new DueHandlers({
    ...unsealed,
    id: "app/Counter",
    rules,
    due: exhausted,
    onDue: exhausted,
    log: () => {}
  })
  assert.throws(() => changes.dueOf(1, ["app/Counter+due"]), RangeError)
  assert.throws(() => changes.change(1, 0, []), RangeError)
})

it("due is called once per state change, because it may scan the whole state", () => {
  const calls: Array<unknown> = []
  const due = (state: unknown) => calls.push(state)
  const rules = rulesOf(Schema.Any)
  const changes = new DueHandlers({ ...unsealed, id: "app/Counter", rules, due, onDue: undefined, log: () => {} })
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
    ...unsealed,
    id: "app/Counter",
    rules: rulesOf(Schema.Int.check(Schema.isLessThan(5))),
    due: undefined,
    onDue: (state) => state === 1 ? 5 : fail(),
    log: () => void lines++
  })
  for (const state of [1, 5, 1, 5]) changes.change(state, 0, [])
  assert.strictEqual(lines, 2)
})

/** Version 1 of the functions, on a queue of deadlines. */
const agreed = ["app/Counter+due"]
const first = (state: unknown): number => Object(state)[0] ?? Infinity
const handlersOf = (options: Partial<Options>) =>
  new DueHandlers({
    ...unsealed,
    id: "app/Counter",
    rules: rulesOf(Schema.Any),
    due: first,
    onDue: fail,
    log: () => {},
    ...options
  })

describe("a call of onDue for the deadline 10 at the time 100", () => {
  const call = (onDue: () => unknown) => {
    const [handlers, state] = [handlersOf({ onDue }), [10, 10]]
    let reports = 0
    handlers.onProblem = () => void reports++
    handlers.dueOf(state, agreed)
    handlers.change(state, 100, agreed)
    const { futileCalls, nextUsefulCall } = handlers
    return { handlers, outcome: [handlers.problemAt(100)?.kind, futileCalls, reports, nextUsefulCall] }
  }

  it.each([
    ["moves the deadline to the future", [101, 10], 101, 0],
    ["moves it to a later time in the past", [11, 10], 11, 1],
    ["moves it to the present", [100, 10], 100, 1],
    ["consumes a part of a backlog", [10], 10, 1]
  ])("makes progress if it %s", (_, next, at, reports) => {
    assert.deepEqual(call(() => next).outcome, [undefined, 0, reports, at])
  })

  it.each([
    ["leaves the deadline", () => [10, 11], "NoProgress"],
    ["moves it back", () => [9, 10], "NoProgress"],
    ["throws", fail, "OnDueFails"]
  ])("is futile if it %s", (_, onDue, kind) => assert.deepEqual<unknown>(call(onDue).outcome, [kind, 1, 1, Infinity]))

  it("is no problem any more once a command has removed that deadline, or a later call succeeds", () => {
    const results = [[10, 10], [20, 10]]
    const { handlers } = call(() => results.shift())
    handlers.dueOf([500], agreed)
    assert.deepEqual([handlers.problemAt(100), handlers.nextUsefulCall, handlers.overdueAt(100)], [undefined, 500, 0])
    handlers.dueOf([10, 10], agreed)
    assert.deepEqual([handlers.problemAt(100)?.kind, handlers.overdueAt(100)], ["NoProgress", 90])
    handlers.change([10, 10], 100, agreed)
    assert.deepEqual([handlers.problemAt(100), handlers.nextUsefulCall], [undefined, 20])
  })
})

it.each([fail, () => Number.NaN])("a failing due is a problem until it succeeds for another state (%#)", (failure) => {
  const handlers = handlersOf({ due: (state) => state === "bad" ? failure() : 7 })
  let reports = 0
  handlers.onProblem = () => void reports++
  assert.deepEqual([handlers.dueOf("bad", agreed), handlers.problemAt(0)?.kind, reports], [Infinity, "DueFails", 1])
  assert.deepEqual([handlers.dueOf("good", agreed), handlers.problemAt(0), reports], [7, undefined, 1])
})

it("only the version that the log names runs, even for an unchanged state", () => {
  const versionOf = (version: number) => ({ due: () => version, onDue: () => version })
  const handlers = handlersOf({ ...versionOf(3), dueVersion: 3, previousDue: versionOf(2) })
  const logged = (version: number) => [`app/Counter+due@${version}`]
  assert.deepEqual([2, 3, 4, 2, 1].map((each) => handlers.dueOf(0, logged(each))), [2, 3, Infinity, 2, Infinity])
  assert.deepEqual([2, 3].map((each) => handlers.change(0, 9, logged(each))), [2, 3])
})

it("a service with dates receives dates, and reports cluster times", () => {
  const calendar = new Calendar(() => undefined)
  calendar.connect({ ...withoutNode, logged: { index: 1, offset: 5000, floor: 0 } })
  const handlers = handlersOf({ calendar, onDue: (state, now) => [first(state), now] })
  assert.deepEqual([handlers.dueOf([5010], agreed), handlers.nextUsefulCall, handlers.overdueAt(100)], [10, 10, 90])
  assert.deepEqual(handlers.change([5010], 100, agreed), [5010, 5100])
  assert.strictEqual(handlers.problemAt(100)?.kind, "NoProgress")
})

it("the result of onDue follows the state rule that the log has enabled", () => {
  const change = (state: Schema.Codec<unknown, unknown>, result: object) =>
    handlersOf({ rules: rulesOf(state), onDue: () => result }).change({}, 0, [...capabilities, ...agreed])
  assert.deepEqual(change(Schema.Struct({ n: Schema.optionalKey(Schema.Int) }), { n: 1, undeclared: 2 }), { n: 1 })
  assert.deepEqual(change(Schema.Record(Schema.Int, Schema.Int), { 7: 1, "007": 1 }), {})
})
