/**
 * Waits for changes that take longer than a request to a node.
 *
 * A node gives up after its `requestTimeout`, or when it no longer leads. The change goes on, so the operator asks for
 * it again: a change that is in force already succeeds.
 *
 * `Operator` uses this for one node that the program has named. The command `effect-raft` also finds the leader anew,
 * and goes on when a node cannot be reached: see `Change.ts` there.
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import { type Fatal, MembershipError, type NotLeader, Unknown, type Unreachable } from "../../../RaftError.ts"

type ChangeError = Unreachable | NotLeader | MembershipError | Unknown | Fatal

export type Changing = Effect.Effect<Index, ChangeError>

/** The pause before the operator asks the node again, in milliseconds. */
const pause = 500

const unknown = new Unknown({ position: undefined })

/** Whether a further request may still tell what became of the first one. */
const isOpen = (error: ChangeError): boolean =>
  error._tag === "Unknown" || error._tag === "NotLeader"
  || (error._tag === "MembershipError" && error.reason === "Pending")

/** The error for the caller, if a repeated request fails and no further one can help. */
const outcomeOf = (error: ChangeError): Unknown | MembershipError =>
  error._tag === "MembershipError" && error.reason === "Stale"
    ? new MembershipError({
      reason: "Invalid",
      detail: "the members were changed again in the meantime, and this change is not in force"
    })
    : unknown

/**
 * Asks `node` for a change, and again while the outcome is not known. If another node leads by then, it asks that one.
 * A repeated request must fail with `Stale` if the members were changed since the first one, so that it does not undo
 * what another operator did.
 */
export const complete = Effect.fnUntraced(function*(
  node: string,
  attempt: (node: string, isRepeated: boolean) => Changing
) {
  const first = yield* Effect.result(attempt(node, false))
  if (Result.isSuccess(first) || first.failure._tag !== "Unknown") return yield* Effect.fromResult(first)
  let leader: NodeId = node
  while (true) {
    yield* Effect.sleep(pause)
    const next = yield* Effect.result(attempt(leader, true))
    if (Result.isSuccess(next)) return next.success
    if (!isOpen(next.failure)) return yield* Effect.fail(outcomeOf(next.failure))
    if (next.failure._tag === "NotLeader") leader = next.failure.leader ?? leader
  }
})

/** Fails with `Unknown` after `timeout` milliseconds. */
export const within = (timeout: number) => <A, E>(change: Effect.Effect<A, E>): Effect.Effect<A, E | Unknown> =>
  Effect.timeoutOrElse(change, { duration: timeout, orElse: () => Effect.fail(unknown) })

/** Asks the node for the result of a change that has begun, until there is one, or the node cannot be asked. */
export const observe = <A>(ask: Effect.Effect<A | undefined, Unreachable>): Effect.Effect<A, Unknown> =>
  Effect.gen(function*() {
    while (true) {
      const found = yield* Effect.mapError(ask, () => unknown)
      if (found !== undefined) return found
      yield* Effect.sleep(pause)
    }
  })
