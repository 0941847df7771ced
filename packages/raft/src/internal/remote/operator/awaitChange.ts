/**
 * Waits for changes that outlast a single request to a node.
 *
 * A node stops waiting after its `requestTimeout`, or when it loses leadership. The change continues, so the operator
 * repeats the request. Requesting a change that is already in effect succeeds.
 *
 * `Operator` sends the first request to the node that the application chose, and gives up if a node is unreachable. The
 * `effect-raft` CLI instead looks for the leader again and continues.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import { type Fatal, MembershipError, type NotLeader, Unknown, type Unreachable } from "../../../RaftError.ts"

type ChangeError = Unreachable | NotLeader | MembershipError | Unknown | Fatal

export type Changing = Effect.Effect<Index, ChangeError>

/** The delay between requests, in milliseconds. */
const retryDelay = 500

const unknown = new Unknown({ position: undefined })

/** Whether a retry may still reveal the outcome of the original request. */
const isRetryable = (error: ChangeError): boolean =>
  error._tag === "Unknown" || error._tag === "NotLeader"
  || (error._tag === "MembershipError" && error.reason === "Pending")

/** The caller's error when a retry fails and further retries cannot help. */
const outcomeOf = (error: ChangeError): Unknown | MembershipError =>
  error._tag === "MembershipError" && error.reason === "Stale"
    ? new MembershipError({
      reason: "Invalid",
      detail: "the membership was changed again in the meantime, and this change is not in effect"
    })
    : unknown

/**
 * Requests a change from `node`. While the outcome is unknown, it repeats the request at the current leader. Another
 * operator may change the membership meanwhile. `attempt` must then fail with `Stale`, so that it does not undo that
 * change.
 */
export const complete = Effect.fnUntraced(function*(
  node: string,
  attempt: (node: string, isRepeated: boolean) => Changing
) {
  const first = yield* Effect.result(attempt(node, false))
  if (Result.isSuccess(first) || first.failure._tag !== "Unknown") return yield* Effect.fromResult(first)
  let leader: NodeId = node
  while (true) {
    yield* Effect.sleep(retryDelay)
    const next = yield* Effect.result(attempt(leader, true))
    if (Result.isSuccess(next)) return next.success
    if (!isRetryable(next.failure)) return yield* Effect.fail(outcomeOf(next.failure))
    if (next.failure._tag === "NotLeader") leader = next.failure.leader ?? leader
  }
})

export const within = (timeout: number) => <A, E>(change: Effect.Effect<A, E>): Effect.Effect<A, E | Unknown> =>
  Effect.timeoutOrElse(change, { duration: timeout, orElse: () => Effect.fail(unknown) })

/** Polls the node for the result of a started change, until the result is available or the node is unreachable. */
export const observe = <A>(poll: Effect.Effect<A | undefined, Unreachable>): Effect.Effect<A, Unknown> =>
  Effect.gen(function*() {
    while (true) {
      const found = yield* Effect.mapError(poll, () => unknown)
      if (found !== undefined) return found
      yield* Effect.sleep(retryDelay)
    }
  })
