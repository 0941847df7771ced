/** Tests when a process reports that it has survived the loss of its lease. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import * as Survival from "../../../src/internal/outbox/survival.ts"

it.effect("a report is repeated until it succeeds, unless the process has just been blocked", () =>
  Effect.gen(function*() {
    const clock = yield* Clock.Clock
    let [blocked, reports] = [0n, 0]
    const monotonicTimeNanosUnsafe = () => clock.monotonicTimeNanosUnsafe() + blocked
    const late = { ...clock, monotonicTimeNanosUnsafe, monotonicTimeNanos: Effect.sync(monotonicTimeNanosUnsafe) }
    const survive = yield* Effect.provideService(Survival.make({}), Clock.Clock, late)
    const lose = Effect.suspend(() => ++reports < 3 ? Effect.fail("no leader") : Effect.void).pipe(
      survive,
      Effect.provideService(Clock.Clock, late),
      Effect.andThen(TestClock.adjust("1 minute"))
    )
    blocked = 6_000_000_000n
    yield* Effect.andThen(TestClock.adjust("3 seconds"), lose)
    assert.strictEqual(reports, 0)
    yield* lose
    assert.strictEqual(reports, 3)
  }))
