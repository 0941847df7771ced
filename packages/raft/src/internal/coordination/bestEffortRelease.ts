/** Best-effort release of a resource that a caller holds in the cluster. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"

/**
 * Retries an idempotent release for up to one second. If every attempt fails, other callers wait until the resource
 * expires.
 */
export const releaseBestEffort = <A, E, R>(release: Effect.Effect<A, E, R>): Effect.Effect<void, never, R> =>
  release.pipe(Effect.retry(Schedule.spaced(100)), Effect.interruptible, Effect.timeout("1 second"), Effect.ignore)
