/** Buffers the replies of a transaction until it succeeds. */
import type * as Reply from "effect/cluster/Reply"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"

type Replies = ReadonlyArray<Reply.Encoded>

interface Transaction {
  readonly replies: Array<Reply.Encoded>
  readonly outer: Transaction | undefined
  isOpen: boolean
}

const Current = Context.Reference<Transaction | undefined>("effect-raft/stores/Pending", {
  defaultValue: () => undefined
})

/**
 * The buffer of the innermost open transaction. A forked fiber may still have a transaction in its context after that
 * transaction has ended.
 */
const bufferOf = (transaction: Transaction | undefined): Array<Reply.Encoded> | undefined =>
  transaction === undefined || transaction.isOpen ? transaction?.replies : bufferOf(transaction.outer)

/** Sends a reply immediately, or buffers it inside a transaction. Chunks are never buffered. */
export const reply = <E>(reply: Reply.Encoded, send: (reply: Reply.Encoded) => Effect.Effect<void, E>) =>
  Effect.flatMap(Current, (transaction) => {
    const pending = bufferOf(transaction)
    if (pending === undefined || reply._tag === "Chunk") return send(reply)
    pending.push(reply)
    return Effect.void
  })

/** Runs the effect, then stores its replies atomically. A nested transaction commits with the outer one. */
export const run = <A, E, R, E2>(
  effect: Effect.Effect<A, E, R>,
  store: (replies: Replies) => Effect.Effect<void, E2>
) =>
  Effect.flatMap(Current, (outer) => {
    const replies: Array<Reply.Encoded> = []
    const transaction: Transaction = { replies, outer, isOpen: true }
    const commit = Effect.suspend(() => {
      const pending = bufferOf(outer)
      // Untested: skipping `store` for an empty transaction only saves a no-op command.
      if (pending === undefined) return replies.length === 0 ? Effect.void : Effect.orDie(store(replies))
      pending.push(...replies)
      return Effect.void
    })
    return Effect.provideService(effect, Current, transaction).pipe(
      Effect.ensuring(Effect.sync(() => transaction.isOpen = false)),
      Effect.tap(commit)
    )
  })
