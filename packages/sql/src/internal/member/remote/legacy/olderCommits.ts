/**
 * Commits of 0.4.0 clients, which send no sequence number.
 *
 * Such a client retries after `NotLeader` or `Busy` until its timeout, and then reports "nothing was written". That may
 * be false if a proxy has also sent the commit to another member. But `NotLeader` and `Busy` are the only errors that
 * make the client fail over, so a member returns one of them once per commit. If the member receives the same commit
 * again, it retries the commit itself, and reports `Unknown` if `retryTimeout` expires.
 */
import { Busy, Unknown } from "effect-raft/RaftError"
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Effect from "effect/Effect"
import type { Failure, Transaction } from "../../../statements/backend.ts"
import type { Reply } from "../../../statements/protocol/statement.ts"
import { commitOnce, type Member } from "../deduplication.ts"

/** The number of rejected commit IDs that a member remembers. An ID takes at most 50 bytes. */
const maxRejected = 10_000

/** How long a member retries a commit, and the delay between attempts, in milliseconds. */
const retryTimeout = 3000
const retryDelay = 100

export const make = (member: Member): (transaction: Transaction) => Effect.Effect<Reply, Failure> => {
  const rejected = new Set<string>()
  const commitUntil = (transaction: Transaction, deadline: number): Effect.Effect<Reply, Failure> =>
    Effect.catchTag(
      commitOnce(member, transaction, undefined),
      ["NotLeader", "Busy"],
      Effect.fnUntraced(function*(error) {
        const { id } = transaction
        // Do not retry a commit without an ID, because format version 1 cannot deduplicate it.
        if (id === undefined) return yield* error
        if (!rejected.has(id)) {
          const [oldest = id] = rejected.add(id)
          if (rejected.size > maxRejected) rejected.delete(oldest)
          // Set `retryAfter` to 0, because the client gives up if that delay exceeds its remaining time.
          return yield* error._tag === "Busy" ? new Busy({ ...error, retryAfter: 0 }) : error
        }
        if ((yield* Monotonic.now) < deadline) {
          return yield* Effect.delay(commitUntil(transaction, deadline), retryDelay)
        }
        return yield* new Unknown({ position: undefined, reason: `the commit may have happened: ${error.message}` })
      })
    )
  return (transaction) => Effect.flatMap(Monotonic.now, (now) => commitUntil(transaction, now + retryTimeout))
}
