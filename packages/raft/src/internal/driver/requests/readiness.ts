/** Tells when a node can answer. */
import * as Effect from "effect/Effect"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { Fatal } from "../../../RaftError.ts"
import type { RequestError } from "./requestErrors.ts"

/**
 * A query that the node answers itself, without the state machine: at the moment at which it could answer any other
 * query.
 */
const nothing = Symbol("nothing")

/** Answers any query. */
export const answer = (
  machine: { readonly read: (query: unknown, applied: Index) => Effect.Effect<unknown> },
  query: unknown,
  applied: Index
): Effect.Effect<unknown> => query === nothing ? Effect.void : machine.read(query, applied)

/** How long a node that is not ready is left alone, in milliseconds. */
const pause = 100

/** Waits until `read` answers. A witness never does, and is ready once it can name the leader. */
export const wait = (read: (query: unknown) => Effect.Effect<unknown, RequestError>): Effect.Effect<void, Fatal> =>
  Effect.matchEffect(read(nothing), {
    onSuccess: () => Effect.void,
    onFailure: (error) => {
      if (error._tag === "Fatal") return Effect.fail(error)
      if (error._tag === "NotLeader" && error.leader !== undefined) return Effect.void
      return Effect.delay(Effect.suspend(() => wait(read)), pause)
    }
  })
