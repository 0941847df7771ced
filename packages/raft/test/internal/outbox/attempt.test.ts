/** Tests one run of a queue's item, and the schedules that a worker keeps. */
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Logger, Schedule } from "effect"
import { attempt, type Runner } from "../../../src/internal/outbox/attempt.ts"
import type { Run } from "../../../src/internal/outbox/exchange.ts"

const first: Run = { id: 1, round: 1, item: "", failures: 0, failingFor: 0, crashes: 0, isCancelled: false }

/** The delay is the number of failures that the schedule has seen. */
const counting = Schedule.addDelay(Schedule.forever, ({ attempt }) => Effect.succeed(attempt))

const make = (options: Partial<Runner<never, unknown>> = {}) => {
  const runner: Runner<never, unknown> = {
    kind: "outbox",
    name: "calls",
    timeout: Infinity,
    shutdownTimeout: 0,
    retry: counting,
    execute: ({ item }) => item === "ok" ? Effect.void : Effect.fail(item),
    isDeclared: (error) => error === "declared",
    schedules: new Map(),
    ...options
  }
  const run = (fields: Partial<Run> = {}) =>
    Effect.provide(attempt(runner, { ...first, ...fields }, 1), Logger.layer([]))
  return { run, schedules: runner.schedules }
}

it.effect("an item that is cancelled when its claim arrives does not run", () =>
  Effect.gen(function*() {
    let runs = 0
    const report = yield* make({ execute: () => Effect.sync(() => runs++) }).run({ isCancelled: true })
    assert.deepStrictEqual([report._tag, runs], ["Rejected", 0])
  }))

it.effect("a schedule is kept from the first failure to the success", () =>
  Effect.gen(function*() {
    const { run, schedules } = make()
    yield* run()
    assert.strictEqual(schedules.size, 1)
    yield* run({ failures: 1, item: "ok" })
    assert.strictEqual(schedules.size, 0)
  }))

it.effect("a schedule starts over if the stored failures differ, and replays at most 1,000", () =>
  Effect.gen(function*() {
    const { run } = make()
    for (const [failures, delay] of [[0, 1], [5, 6], [0, 1], [5000, 1001], [5001, 1002]] as const) {
      assert.deepInclude(yield* run({ failures }), { delay })
    }
  }))

it.effect("a replayed schedule sees the time since the first failure", () =>
  Effect.gen(function*() {
    const retry = Schedule.upTo(counting, { duration: 1000 })
    assert.deepInclude(yield* make({ retry }).run({ failures: 2, failingFor: 900 }), { delay: 3 })
    assert.deepInclude(yield* make({ retry }).run({ failures: 2, failingFor: 1100 }), { delay: null })
  }))

it.effect("the least recently used of 100,001 schedules is dropped", () =>
  Effect.gen(function*() {
    const { run, schedules } = make()
    yield* run()
    const kept = schedules.get(1) ?? assert.fail()
    for (let id = 2; id <= 100_000; id++) schedules.set(id, kept)
    yield* Effect.andThen(run({ failures: 1 }), run({ id: 100_001 }))
    assert.deepStrictEqual([schedules.size, schedules.has(1), schedules.has(2)], [100_000, true, false])
  }))

it.effect("an infinite delay ends the schedule, because the log cannot store it", () =>
  Effect.map(
    make({ retry: Schedule.spaced(Duration.infinity) }).run(),
    (report) => assert.deepInclude(report, { _tag: "Failure", delay: null })
  ))

it.effect("a report has only a declared error, and a short, well-formed cause without stack frames", () =>
  Effect.gen(function*() {
    const { run } = make()
    assert.deepInclude(yield* run({ item: "declared" }), { error: "declared" })
    assert.notProperty(yield* run({ item: "other" }), "error")
    assert.deepInclude(yield* run({ item: "😀".repeat(400) }), { cause: `Error: ${"😀".repeat(246)}\uFFFD` })
    const report = yield* run({ item: new Error("outer", { cause: new Error("inner") }) })
    assert.deepInclude(report, { cause: "Error: outer\n  [cause]: Error: inner" })
  }))
