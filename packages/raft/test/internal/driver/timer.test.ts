import { assert, it } from "@effect/vitest"
import { Clock, Duration, Effect } from "effect"
import { EngineClock } from "../../../src/internal/clocks/engineClock.ts"
import * as Timer from "../../../src/internal/driver/timer.ts"

it.effect("a timer splits a distant deadline into sleeps within the platform's limit", () =>
  Effect.gen(function*() {
    const slept: Array<number> = []
    const clock: Clock.Clock = Object.assign(Object.create(yield* Clock.Clock), {
      sleep: (duration: Duration.Duration) => {
        slept.push(Duration.toMillis(duration))
        return Effect.never
      }
    })
    yield* Effect.gen(function*() {
      const time = new EngineClock(clock)
      const timer = yield* Timer.make(time, () => assert.fail("the timer fired too early"))
      timer.set(time.now() + 2 ** 33)
      yield* Effect.yieldNow
    }).pipe(Effect.provideService(Clock.Clock, clock))

    assert.lengthOf(slept, 1)
    assert.isBelow(slept[0] ?? 0, 2 ** 31)
  }))
