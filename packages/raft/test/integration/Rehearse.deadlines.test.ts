/** Rehearses edits of `due` and `onDue`. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { TestClock } from "effect/testing"
import { boom, type Definition, edit, enable, found, rehearse, service } from "../fixtures/RehearsedLog.ts"

/** The state is a queue of deadlines. */
const State = Schema.Array(Schema.Int)
type State = typeof State.Type
const timed = { due: ([next = Infinity]: State) => next, onDue: (state: State) => state.slice(1) }
const queue = (options: Definition<State> = {}) =>
  service(State, [], { edit: (state, at) => [...state, at], ...timed, ...options })
const second = (options: Definition<State>) => queue({ dueVersion: 2, previousDue: timed, ...options })

/** The deadline 10 passes, and 100, 200 and 300 remain. */
const calls = [...[10, 100, 200, 300].map(edit), { time: 20 }]
const log = [enable("app/Shop+due"), ...calls]
const failingAt = (bad: number) => (state: State) => state[0] === bad ? boom() : state.slice(1)

describe("an edit without a new version", () => {
  it.effect("is advised to raise `dueVersion`, at the entry that advances the time", () =>
    Effect.map(rehearse(queue(), queue({ onDue: () => [] }), log), ({ problems: [problem] }) => {
      assert.include(problem?.advice, "Set `dueVersion: 2`")
      assert.match(problem?.example ?? "", /^entry 7: /)
    }))

  it.effect("is found in `previousDue`", () =>
    Effect.map(rehearse(queue(), second({ previousDue: { ...timed, onDue: () => [] } }), log), (report) => {
      assert.deepStrictEqual(found(report), ["UndeclaredEdit 1"])
      assert.include(report.problems[0]?.advice, "Make `previousDue` behave")
    }))

  it.effect("is found at a deadline that equals the time", () =>
    Effect.map(
      rehearse(queue(), queue({ onDue: () => [] }), [...log.slice(0, -1), { time: 10 }]),
      (report) => assert.deepStrictEqual(found(report), ["UndeclaredEdit 1"])
    ))

  it.effect("is found in a service with dates", () =>
    Effect.gen(function*() {
      const dated = [enable("app/Shop+date", "app/Shop+due"), { time: 0, date: 5000 }, edit(5010), edit(9000), {
        time: 20
      }]
      const deploy = (options: Definition<State>) =>
        Effect.map(rehearse(queue({ time: "date" }), queue({ time: "date", ...options }), dated), found)
      assert.deepStrictEqual(yield* deploy({}), [])
      assert.deepStrictEqual(yield* deploy({ onDue: () => [] }), ["UndeclaredEdit 1"])
      const onDue = (state: State, now: number) => now === 5020 ? boom() : state.slice(1)
      assert.deepStrictEqual(yield* deploy({ dueVersion: 2, previousDue: timed, onDue }), ["NewVersionFails 1"])
    }))
})

describe("a new version", () => {
  it.effect.each([
    { place: "entry 7", options: { onDue: failingAt(10) } },
    { place: "a stored deadline", options: { onDue: failingAt(300) } },
    {
      place: "a stored deadline",
      options: { onDue: (state: State, now: number) => now === 200 ? boom() : state.slice(1) }
    },
    { place: "a stored deadline", options: { due: (state: State) => state[0] ?? boom() } }
  ])(
    "is reported if it throws at $place (%#)",
    ({ options, place }) =>
      Effect.map(rehearse(queue(), second(options), log), (report) => {
        assert.deepStrictEqual(report.problems.map(({ kind }) => kind), ["NewVersionFails"])
        assert.match(report.problems[0]?.example ?? "", new RegExp(`^${place}: .*boom`))
      })
  )

  it.effect("does not run before its own deadline, or without one", () =>
    Effect.gen(function*() {
      const due = ([next = Infinity]: State) => next + 50
      const onDue = (state: State, now: number) => now >= due(state) && state.length > 0 ? state.slice(1) : boom()
      assert.deepStrictEqual(found(yield* rehearse(queue(), second({ due, onDue }), log)), [])
    }))

  it.effect("is not blamed once it is deployed", () =>
    Effect.gen(function*() {
      const deployed = second({ onDue: failingAt(300) })
      assert.deepStrictEqual(found(yield* rehearse(deployed, deployed, log)), [])
    }))

  it.effect("gets the stored deadlines as the dates to which `toDates` converts them", () =>
    Effect.gen(function*() {
      const next = second({
        time: "date",
        toDates: (state, toDate) => state.map(toDate),
        onDue: failingAt(5300)
      })
      // At the cluster time 20, it is 5020 by the calendar.
      yield* TestClock.setTime(5020)
      assert.deepStrictEqual(found(yield* rehearse(queue(), next, log)), ["NewVersionFails 1"])
    }))

  it.effect("may leave its deadline as it is", () =>
    Effect.map(
      rehearse(queue(), second({ onDue: (state) => state }), log),
      (report) => assert.deepStrictEqual(found(report), [])
    ))

  it.effect("counts as called only if a deadline is stored", () =>
    Effect.gen(function*() {
      const isUncalled = (entries: typeof log) =>
        Effect.map(rehearse(queue(), second({}), entries), ({ unchecked }) => unchecked.join().includes("onDue"))
      assert.deepStrictEqual([yield* isUncalled(log.slice(0, 1)), yield* isUncalled(log.slice(0, 2))], [true, false])
    }))

  it.effect("is not blamed after deadlines that the deployed version could not run", () =>
    Effect.gen(function*() {
      const next = queue({ dueVersion: 3, previousDue: timed, onDue: failingAt(10) })
      const report = yield* rehearse(queue({ dueVersion: 2 }), next, log)
      assert.deepStrictEqual(found(report), [])
      assert.include(report.unchecked.join(), "threw, possibly because earlier calls were skipped")
    }))
})

it.effect("passes a release that restores a `previousDue` which the deployed version lacks", () =>
  Effect.map(
    rehearse(queue({ dueVersion: 2 }), second({}), log),
    (report) => assert.deepStrictEqual([found(report), report.compared], [[], [{ handler: "app/Shop.Edit", calls: 4 }]])
  ))

describe("a change in the use of time", () => {
  const untimed = service(State, [], { edit: (state, at) => [...state, at] })

  it.effect("is incompatible if it removes `due`, or reads cluster times as dates", () =>
    Effect.gen(function*() {
      for (const next of [untimed, queue({ time: "date" })]) {
        assert.include(found(yield* rehearse(queue(), next, log)), "Incompatible 1")
      }
    }))

  it.effect("does not roll back if it adds `due`, or moves to dates", () =>
    Effect.gen(function*() {
      const added = yield* rehearse(untimed, queue(), [enable(), ...calls])
      assert.deepStrictEqual([found(added), added.rollback.isPossible], [[], false])
      assert.include(added.rollback.reason, "gains `due`")
      const dated = queue({ time: "date", toDates: (state) => state })
      assert.include((yield* rehearse(queue(), dated, log)).rollback.reason, "moves to dates")
      assert.isTrue((yield* rehearse(dated, dated, [enable("app/Shop+date", "app/Shop+due")])).rollback.isPossible)
    }))

  it.effect("follows a logged conversion to dates that only the deployed version has", () =>
    Effect.gen(function*() {
      const deployed = queue({ time: "date", toDates: (state) => state.map((at) => at + 5000) })
      const converted = [...log, { ...enable("app/Shop+date", "app/Shop+due"), time: 30, date: 5030 }, { time: 150 }]
      const report = yield* rehearse(deployed, queue({ time: "date" }), [...converted, edit(9000)])
      assert.deepStrictEqual(found(report), [])
      assert.deepInclude(report.compared, { handler: "app/Shop.onDue", calls: 2 })
    }))
})
