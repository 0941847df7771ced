/** Gives something back that a caller has in the cluster. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"

/**
 * Tries for a second at most. Without success the cluster takes it back by itself, and others wait until then. To give
 * something back twice has no effect.
 */
export const atMostASecond = <A, E, R>(release: Effect.Effect<A, E, R>): Effect.Effect<void, never, R> =>
  release.pipe(Effect.retry(Schedule.spaced(100)), Effect.interruptible, Effect.timeout("1 second"), Effect.ignore)
