/**
 * The clock for durations: milliseconds that only ever grow.
 *
 * An operator may set the wall clock of a machine while a request or a lease is under way. So compare times of this
 * clock to tell how long something takes. They say nothing about the time of day.
 *
 * @since 0.1.0
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"

/**
 * Reads the clock where no effect can run.
 *
 * @category getters
 * @since 0.1.0
 */
export const nowOf = (clock: Clock.Clock): number => Number(clock.monotonicTimeNanosUnsafe()) / 1_000_000

/**
 * @category getters
 * @since 0.1.0
 */
export const now: Effect.Effect<number> = Effect.map(Clock.Clock, nowOf)
