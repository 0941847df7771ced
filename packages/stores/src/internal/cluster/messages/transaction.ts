/** Buffers the replies of a transaction until it succeeds. */
import type * as Reply from "effect/cluster/Reply"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"

type Replies = ReadonlyArray<Reply.Encoded>

/** The buffered replies of the current transaction. */
const Pending = Context.Reference<Array<Reply.Encoded> | undefined>("effect-raft/stores/Pending", {
  defaultValue: () => undefined
})

/** Sends a reply immediately, or buffers it inside a transaction. Chunks are never buffered. */
export const reply = <E>(reply: Reply.Encoded, send: (reply: Reply.Encoded) => Effect.Effect<void, E>) =>
  Effect.flatMap(
    Pending,
    (pending) =>
      pending === undefined || reply._tag === "Chunk" ? send(reply) : Effect.sync(() => void pending.push(reply))
  )

/** Runs the effect, then stores its replies atomically. A nested transaction commits with the outer one. */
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
