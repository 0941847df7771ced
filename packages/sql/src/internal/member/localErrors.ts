/** Reports the errors that concern only this member's database. */
import { Busy } from "effect-raft/RaftError"
import * as HiddenDefects from "effect-raft/shared/HiddenDefects"
import * as Realms from "effect-raft/shared/Realms"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"

/** Whether the messages of exceptions go to the log instead of the current request's client. */
export const HidesDefects = Context.Reference<boolean>("@effect-raft/sql/HidesDefects", { defaultValue: () => false })

/** Returns the text that the current request's client gets for an exception. */
export const report = (defect: unknown): Effect.Effect<string> =>
  HidesDefects.use((hides) =>
    hides ? Effect.as(HiddenDefects.log(defect), HiddenDefects.notice) : Effect.succeed(Realms.messageOf(defect))
  )

/** Maps a node-local SQLite error, such as a full disk, to `Busy`: the operation did not happen. */
export const orBusy = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E | Busy, R> =>
  Effect.catchDefect(
    effect,
    (defect) =>
      Effect.flatMap(
        report(defect),
        (reason) => Effect.fail(new Busy({ kind: "Unavailable", retryAfter: 1000, reason }))
      )
  )
