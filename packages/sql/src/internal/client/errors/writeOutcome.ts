/** Decides whether a failed write may have happened. Only an error that proves the opposite counts as "no". */
import { Busy, Fatal, NotLeader } from "effect-raft/RaftError"
import * as Realms from "effect-raft/shared/Realms"
import * as Cause from "effect/Cause"
import * as Predicate from "effect/Predicate"
import { SqlError } from "effect/sql"
import { partialWrite } from "./errors.ts"

/** The errors that `error` wraps. An interruption wraps none. */
const causesOf = (error: unknown): ReadonlyArray<unknown> => {
  if (Cause.isCause(error)) {
    return error.reasons.map((each) => each._tag === "Fail" ? each.error : each._tag === "Die" ? each.defect : each)
  }
  if (Realms.isAggregateError(error)) return error.errors
  // The cause of `Fatal` says why the node stopped, and nothing about the request.
  return Predicate.hasProperty(error, "cause") && !(error instanceof Fatal) ? [error.cause] : []
}

/** Whether the cluster was unavailable, as opposed to rejecting a statement. */
export const isOutage = ({ reason }: SqlError.SqlError): boolean =>
  reason._tag === "LockTimeoutError" || reason._tag === "ConnectionError"

/** Also ends a cycle of causes. */
const maxDepth = 32

export const mayHaveHappened = (error: unknown, depth = 0): boolean => {
  const reason = SqlError.isSqlError(error) ? error.reason : error
  if (SqlError.isSqlErrorReason(reason)) return reason._tag === "ConnectionError" || reason.operation === partialWrite
  if (error instanceof NotLeader || error instanceof Busy) return false
  const causes = depth < maxDepth ? causesOf(error) : []
  return causes.length === 0 || causes.some((cause) => mayHaveHappened(cause, depth + 1))
}
