/** When the `deadline` alarm is raised and resolved, for a service whose reports the test controls. */
import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { TestClock } from "effect/testing"
import type { DeadlineProblem } from "../../../../src/internal/machine/deadlines.ts"
import * as StuckDeadlines from "../../../../src/internal/observability/warnings/stuckDeadlines.ts"

const start = Effect.gen(function*() {
  const state = {
    kind: undefined as DeadlineProblem["kind"] | undefined,
    overdue: 0,
    now: 0,
    backlogStart: undefined as number | undefined
  }
  const service = {
    id: "app/Shop",
    futileCalls: 0,
    handler: "onDue" as const,
    backlogStartAt: () => state.backlogStart,
    onProblem: undefined as (() => void) | undefined,
    problemAt: () => state.kind && { kind: state.kind, description: "a bug" },
    overdueAt: () => state.overdue
  }
  const healthy = {
    ...service,
    id: "app/Stock",
    problemAt: () => undefined,
    overdueAt: () => 0,
    backlogStartAt: () => undefined
  }
  const [raised, lines] = [new Set<unknown>(), new Array<string>()]
  const { run, services } = StuckDeadlines.make({
    services: [healthy, service],
    now: () => state.now,
    alarms: {
      has: (_, id) => raised.has(id),
      raise: (_, id) => void raised.add(id),
      resolve: (_, id) => void raised.delete(id)
    }
  })
  const logger = Logger.layer([Logger.make(({ logLevel }) => lines.push(logLevel))])
  yield* Effect.forkScoped(Effect.provide(run, logger), { startImmediately: true })
  /** Returns whether the alarm is raised after `seconds`. In each of them, `onDue` may have been called in vain. */
  const pass = Effect.fnUntraced(function*(seconds: number, calls: "futile" | "useful" | "none") {
    for (let second = 0; second < seconds; second++) {
      if (calls === "futile") service.futileCalls++
      if (calls !== "none") {
        state.now += 1000
        service.onProblem?.()
      }
      yield* TestClock.adjust(1000)
    }
    return raised.has(service.id)
  })
  return { lines, pass, service, state, watch: services[1]! }
})

it.effect.each([["OnDueFails", 10], ["NoProgress", 30]] as const)(
  "%s raises the alarm after %i seconds, and logs its start and its end once",
  ([kind, seconds]) =>
    Effect.gen(function*() {
      const { lines, pass, state } = yield* start
      state.kind = kind
      assert.deepEqual([yield* pass(seconds - 1, "futile"), yield* pass(1, "futile")], [false, true])
      yield* pass(6, "futile")
      yield* pass(6, "none")
      state.kind = undefined
      assert.isFalse(yield* pass(2, "none"))
      state.kind = kind
      assert.isFalse(yield* pass(seconds - 1, "futile"))
      assert.deepEqual(lines, ["Error", "Info"])
    })
)

it.effect("a failing due raises the alarm without further calls, and counts as overdue", () =>
  Effect.gen(function*() {
    const { pass, service, state, watch } = yield* start
    state.kind = "DueFails"
    service.onProblem?.()
    assert.isTrue(yield* pass(10, "none"))
    assert.strictEqual(watch.overdueMillis, 10_000)
  }))

it.effect("the time without calls, as in an outage, does not count", () =>
  Effect.gen(function*() {
    const { pass, state } = yield* start
    state.kind = "OnDueFails"
    yield* pass(2, "futile")
    assert.isFalse(yield* pass(60, "none"))
  }))

it.effect("a call that makes progress among futile ones resolves the alarm only if nothing stays overdue", () =>
  Effect.gen(function*() {
    const { pass, state } = yield* start
    state.kind = "OnDueFails"
    yield* pass(10, "futile")
    Object.assign(state, { kind: undefined, overdue: 5 })
    assert.isTrue(yield* pass(2, "futile"))
    state.overdue = 0
    assert.isFalse(yield* pass(2, "futile"))
  }))

it.effect("a shrinking backlog resolves the alarm", () =>
  Effect.gen(function*() {
    const { pass, state } = yield* start
    state.kind = "OnDueFails"
    yield* pass(10, "futile")
    Object.assign(state, { kind: undefined, overdue: 5 })
    assert.isFalse(yield* pass(2, "none"))
  }))

it.effect("a backlog raises the alarm after five minutes of calls, and counts anew once it has ended", () =>
  Effect.gen(function*() {
    const { pass, state } = yield* start
    state.backlogStart = 0
    assert.deepEqual([yield* pass(298, "useful"), yield* pass(600, "none")], [false, false])
    assert.isTrue(yield* pass(4, "useful"))
    state.backlogStart = state.now
    assert.deepEqual([yield* pass(2, "useful"), yield* pass(296, "useful")], [false, false])
  }))
