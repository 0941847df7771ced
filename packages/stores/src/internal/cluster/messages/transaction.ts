/** Holds back the replies of a transaction until it has succeeded. */
import type * as Reply from "effect/cluster/Reply"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"

type Replies = ReadonlyArray<Reply.Encoded>

/** The replies of the transaction that is under way. */
const Pending = Context.Reference<Array<Reply.Encoded> | undefined>("effect-raft/stores/Pending", {
  defaultValue: () => undefined
})

/** Sends a reply at once, or with its transaction. Chunks do not wait. */
export const reply = <E>(reply: Reply.Encoded, send: (reply: Reply.Encoded) => Effect.Effect<void, E>) =>
  Effect.flatMap(
    Pending,
    (pending) =>
      pending === undefined || reply._tag === "Chunk" ? send(reply) : Effect.sync(() => void pending.push(reply))
  )

/** Runs the effect, and then stores its replies together. Those of an inner transaction wait for the outer one. */
export const run = <A, E, R, E2>(
  effect: Effect.Effect<A, E, R>,
  store: (replies: Replies) => Effect.Effect<void, E2>
) =>
  Effect.flatMap(Pending, (outer) => {
    const replies: Array<Reply.Encoded> = []
    const commit = Effect.suspend(() => {
      // Untested: a command without replies changes nothing.
      if (outer === undefined) return replies.length === 0 ? Effect.void : Effect.orDie(store(replies))
      outer.push(...replies)
      return Effect.void
    })
    return Effect.tap(Effect.provideService(effect, Pending, replies), () => commit)
  })
