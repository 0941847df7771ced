import { RaftNode } from "@effect-raft/node"
import { assert, it } from "@effect/vitest"
import { Clock, Cron, Effect, Layer, Metric } from "effect"
import { Locks, ReplicatedCron } from "effect-raft"
import { TestClock } from "effect/testing"
import { sleepUntil } from "../../../src/internal/clocks/wallClock.ts"

const day = 86_400_000

const monthly = ReplicatedCron.make({ name: "bill", cron: Cron.parseUnsafe("0 0 1 * *"), execute: Effect.void })

it.effect("on a test clock, a monthly job sets no timer before its occurrence, and still updates its gauges", () =>
  Effect.gen(function*() {
    const clock = yield* TestClock.testClockWith(Effect.succeed)
    for (const occurrence of [31 * day, 59 * day]) {
      yield* clock.adjust("1 hour")
      assert.deepStrictEqual(clock.stateUnsafe().sleeps.map(([at]) => at), [occurrence])
      yield* clock.setTime(occurrence + 60_000)
      const gauge = (yield* Metric.snapshot).find(({ id }) => id.endsWith("work_last_success_timestamp_seconds"))
      assert.closeTo(gauge?.type === "Gauge" ? Number(gauge.state.value) : 0, occurrence / 1000, 1)
    }
  }).pipe(
    Effect.provide(Layer.provide(monthly, RaftNode.layerMemory([Locks.layer]))),
    Effect.provideService(Metric.MetricRegistry, new Map())
  ))

it.effect.each(["spread", "inherited"])(
  "a sleep follows the jumps of a %s clock within a minute",
  (kind) =>
    Effect.gen(function*() {
      const base = yield* Clock.Clock
      let jump = 0
      const jumping: Clock.Clock = Object.assign(kind === "spread" ? { ...base } : Object.create(base), {
        currentTimeMillis: Effect.map(base.currentTimeMillis, (now) => now + jump),
        currentTimeMillisUnsafe: () => base.currentTimeMillisUnsafe() + jump
      })
      const sleep = yield* Effect.forkChild(Effect.provideService(sleepUntil(600_000), Clock.Clock, jumping))
      yield* TestClock.adjust(1000)
      jump = -day
      yield* TestClock.adjust("20 minutes")
      assert.isUndefined(sleep.pollUnsafe())
      jump = day
      yield* TestClock.adjust("1 minute")
      assert.isDefined(sleep.pollUnsafe())
    })
)
