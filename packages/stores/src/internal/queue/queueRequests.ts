/** How the queue store asks the queues, and fails as Effect expects. */
import * as Effect from "effect/Effect"
import { PersistedQueueError } from "effect/persistence/PersistedQueue"
import { untilKnown } from "../retry.ts"

/** Repeats the request for `patience` milliseconds. */
export const ask = <A, E, R>(request: Effect.Effect<A, E, R>, patience?: number) =>
  untilKnown(request, patience).pipe(
    Effect.catchDefect(Effect.fail),
    Effect.mapError((cause) =>
      new PersistedQueueError({ message: "effect-raft could not do this with the queue", cause })
    )
  )
