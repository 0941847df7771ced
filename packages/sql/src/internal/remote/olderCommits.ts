/**
 * Commits of older clients, which send no sequence number.
 *
 * Such a client fails over only after `NotLeader` or `Busy`, and reports "nothing was written" if no later attempt
 * succeeds. That is false if a proxy has also sent the commit to another member. So if a commit may have such a copy,
 * the member returns neither error. It retries the commit itself, and reports `Unknown` if `retryTimeout` expires.
 *
 * A proxy that leaves no trace in the headers is taken for a direct client. To limit the risk, a member returns one of
 * these errors only once per commit.
 */
import { Busy, Unknown } from "effect-raft/RaftError"
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Headers } from "effect/http"
import type { Failure, Transaction } from "../client/backend.ts"
import type { Reply } from "../protocol/statement.ts"
import { commitOnce, type Member } from "./deduplication.ts"

/** The number of rejected commit IDs that a member remembers. An ID takes at most 50 bytes. */
const maxRejected = 10_000

/** How long a member retries a commit, and the delay between attempts, in milliseconds. */
const [retryTimeout, retryDelay] = [3000, 100] as const

/** Whether the current commit has passed through a proxy. */
export const IsProxied = Context.Reference<boolean>("@effect-raft/sql/IsProxied", { defaultValue: () => false })

/** A client's `fetch` sends `Connection: keep-alive`. That header is hop-by-hop, so a proxy removes or replaces it. */
export const showsProxy = (headers: Headers.Headers): boolean =>
  headers["connection"]?.toLowerCase() !== "keep-alive" ||
  Object.keys(headers).some((name) => /^(?:via|forwarded|x-forwarded-.*|x-real-ip)$/.test(name))

/** `wasCached` is whether the request had a cache token. A token is valid only once, so no copy can have committed. */
export const make = (
  member: Member
): (transaction: Transaction, wasCached: boolean) => Effect.Effect<Reply, Failure> => {
  const rejected = new Set<string>()
  const commitUntil = (
    transaction: Transaction,
    mayHaveCopy: boolean,
    deadline: number
  ): Effect.Effect<Reply, Failure> =>
    Effect.catchTag(
      commitOnce(member, transaction, undefined),
      ["NotLeader", "Busy"],
      Effect.fnUntraced(function*(error) {
        const { id } = transaction
        // Format version 1 does not deduplicate commits.
        if (!mayHaveCopy && id === undefined) return yield* error
        if (!mayHaveCopy && id !== undefined && !rejected.has(id)) {
          const [oldest = id] = rejected.add(id)
          if (rejected.size > maxRejected) rejected.delete(oldest)
          // The client would give up immediately if `retryAfter` exceeded its remaining time.
          return yield* error._tag === "Busy" ? new Busy({ ...error, retryAfter: 0 }) : error
        }
        if ((yield* Monotonic.now) < deadline) {
          return yield* Effect.delay(commitUntil(transaction, mayHaveCopy, deadline), retryDelay)
        }
        return yield* new Unknown({ position: undefined, reason: `the commit may have happened: ${error.message}` })
      })
    )
  return Effect.fnUntraced(function*(transaction, wasCached) {
    return yield* commitUntil(transaction, !wasCached && (yield* IsProxied), (yield* Monotonic.now) + retryTimeout)
  })
}
