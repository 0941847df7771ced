/** Best-effort release of a resource that a caller holds in the cluster. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { Busy, Fatal } from "../../RaftError.ts"

const schedule = Schedule.spaced(100)

const isOverload = (error: unknown): boolean => Schema.is(Busy)(error) && error.kind === "Overloaded"

/**
 * Retries an idempotent release for up to one second. If the node is overloaded, the retries continue in the background
 * for up to 10 seconds. If every attempt fails, other callers wait until the resource expires.
 */
export const releaseBestEffort = <A, E, R>(release: Effect.Effect<A, E, R>): Effect.Effect<void, never, R> =>
  Effect.suspend(() => {
    let isOverloaded = false
    const retryInBackground = () =>
      release.pipe(
        Effect.retry({ until: (error) => Schema.is(Fatal)(error), schedule }),
        Effect.timeout("10 seconds"),
        Effect.forkDetach
      )
    return release.pipe(
      Effect.tapError((error) => Effect.sync(() => isOverloaded ||= isOverload(error))),
      Effect.retry(schedule),
      Effect.interruptible,
      Effect.timeout("1 second"),
      Effect.catch(() => isOverloaded ? retryInBackground() : Effect.void),
      Effect.asVoid
    )
  })
