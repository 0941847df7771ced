/** How a cron job or a service with dates waits for a time of day. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"

/** How often a waiting node reads the clock, which may be adjusted, and the skew that cron reports. In milliseconds. */
export const clockTolerance = 60_000

/**
 * Whether the clock is Effect's `TestClock`, whose timers follow its time of day. A clock derived from it, by spread or
 * inheritance, does not count, because it may have a time of day of its own.
 */
export const hasTestClock = Effect.map(
  Clock.Clock,
  (clock) => Object.hasOwn(clock, "withLive") && Object.getPrototypeOf(clock) !== Object.prototype
)

/** A real timer ignores clock adjustments and stops while the machine is suspended, so a long sleep could end late. */
export const maxSleep = Effect.map(hasTestClock, (isTest) => isTest ? Infinity : clockTolerance)

/** Also ends when it finds that the clock was set back before `earliest`. */
export const sleepUntil = Effect.fnUntraced(function*(time: number, earliest = -Infinity) {
  const longest = yield* maxSleep
  for (let now = yield* Clock.currentTimeMillis; earliest <= now && now < time; now = yield* Clock.currentTimeMillis) {
    yield* Effect.sleep(Math.min(longest, time - now))
  }
})
