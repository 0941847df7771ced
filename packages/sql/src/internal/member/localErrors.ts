/** Reports the errors that concern only this member's database. */
import { Busy } from "effect-raft/RaftError"
import * as Realms from "effect-raft/shared/Realms"
import * as Effect from "effect/Effect"

/** Maps a node-local SQLite error, such as a full disk, to `Busy`: the operation did not happen. */
export const orBusy = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E | Busy, R> =>
  Effect.catchDefect(
    effect,
    (defect) => Effect.fail(new Busy({ kind: "Unavailable", retryAfter: 1000, reason: Realms.messageOf(defect) }))
  )
