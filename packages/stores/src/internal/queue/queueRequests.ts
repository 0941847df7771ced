/** Retries `Queues` requests and maps failures to Effect's `PersistedQueueError`. */
import * as Effect from "effect/Effect"
import { PersistedQueueError } from "effect/persistence/PersistedQueue"
import { withRetries } from "../retry.ts"

/** Retries the request for up to `timeout` milliseconds. */
export const call = <A, E, R>(request: Effect.Effect<A, E, R>, timeout?: number) =>
  withRetries(request, timeout).pipe(
    Effect.catchDefect(Effect.fail),
    Effect.mapError((cause) => new PersistedQueueError({ message: "effect-raft: the queue request failed", cause }))
  )
