/** Maps failures to `SqlError` reasons, according to whether the write did not happen or may have happened. */
import { NotLeader } from "effect-raft/RaftError"
import { MissingService } from "effect-raft/shared/MissingService"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { SqlError } from "effect/sql"
import type { Failure } from "../../statements/backend.ts"
import type { Conflict } from "../../statements/openTransaction.ts"
import { keysDenialInVersion1 } from "../../statements/protocol/rejections.ts"
import type { Outcome, Rejection, ResultSet } from "../../statements/protocol/statement.ts"
import { interrupted } from "../../statements/statementTimeout.ts"
import * as MissingFeatures from "./missingFeatures.ts"

type Failed = Effect.Effect<never, SqlError.SqlError>

export const fail = (reason: SqlError.SqlErrorReason): Failed => Effect.fail(new SqlError.SqlError({ reason }))

/** `SQLITE_CONSTRAINT_FOREIGNKEY`. */
export const foreignKeyFailed = 787

export const keyWithDefault = "Cannot add a REFERENCES column with non-NULL default value"

const advice = new Map([
  // `PRAGMA foreign_keys = OFF` does not prevent this error inside a transaction.
  [keyWithDefault, "Wrap the migrator or the transaction in Sql.withoutForeignKeys"],
  [
    keysDenialInVersion1,
    "The database is still at format version 1. Finish upgrading all members first, or remove the foreign key " +
    "pragmas and wrap the migrator or the transaction in Sql.withoutForeignKeys"
  ]
])

/** The client adds the advice, because changing the message on a member would change the result digest. */
const withAdvice = (message: string): string => {
  const found = advice.get(message) ?? MissingFeatures.remedyFor(message)
  return found === undefined ? message : `${message}${message.endsWith("?") ? "" : "."} ${found}`
}

/** Outside a trigger, SQL can raise its own message only as an invalid JSON path. */
const raisedViolation = /^bad JSON path: '(FOREIGN KEY constraint failed: .*)'$/s

/** The `operation` of a failed statement that may have kept some rows. See `failClause.ts`. */
export const partialWrite = "execute partially"

/** The error for a statement that was rejected or timed out. A retry on another node would not help. */
export const rejected = ({ errcode, message }: Rejection, isPartial = false): Failed =>
  raisedViolation.test(message) ?
    rejected({ errcode: foreignKeyFailed, message: message.replace(raisedViolation, "$1") }) :
    fail(
      errcode === interrupted
        ? new SqlError.StatementTimeoutError({ cause: { errno: errcode, message }, message, operation: "execute" })
        : SqlError.classifySqliteError(
          { errno: errcode, message },
          { message: withAdvice(message), operation: isPartial ? partialWrite : "execute" }
        )
    )

export const resultSetOf = (outcome: Outcome): Effect.Effect<ResultSet, SqlError.SqlError> =>
  "rejection" in outcome ? rejected(outcome.rejection) : Effect.succeed(outcome)

/** The error for a client that used a transaction incorrectly. */
export const invalid = (message: string): Failed =>
  fail(new SqlError.UnknownError({ cause: new Error(message), message }))

/**
 * The error for a transaction that did not happen because of a serialization conflict. `lease` is set if the
 * transaction had a reservation.
 */
export const conflict = (cause: Conflict, lease?: number): Failed => {
  const advice = lease === undefined
    ? ""
    : `. A reservation expires if its transaction is idle for reservationLease (${lease} ms), `
      + "and does not block the writes of unresponsive members"
  return fail(new SqlError.SerializationError({ cause, message: cause.message + advice }))
}

/** Called when a request fails for a transient reason, such as a network partition. */
export const OnOutage = Context.Reference<() => void>("@effect-raft/sql/OnOutage", { defaultValue: () => () => {} })

/**
 * Describes the failure of a request that writes nothing. The default message of `Unknown` would wrongly suggest a
 * write.
 */
export const describeFailure = (cause: Failure): string =>
  cause._tag === "Unknown" ? cause.unreachable?.message ?? "the cluster did not respond in time" : cause.message

/** The HTTP servers have rejected the client's headers. That is no outage, because waiting does not end it. */
export class Denied extends NotLeader {
  readonly isDenial = true
}

export const isDenial = (cause: Failure): boolean => "isDenial" in cause

/** Whether a remote client has found no member that serves SQL. */
const isUnserved = (cause: Failure): boolean => cause instanceof MissingService && cause.kind === "Unsupported"

/** The error for a request that did not happen: there is no leader, or the node is overloaded or serves no clients. */
export const unavailable = (cause: Failure): Failed =>
  Effect.flatMap(OnOutage, (report) => {
    if (isUnserved(cause)) {
      const message = "no member accepts SQL from this client: set the option `allows` on the members, " +
        `list "effect-raft/Sql" in the node's own \`allows\` if it has one, ` +
        "and connect with Replicated.client"
      return fail(new SqlError.AuthorizationError({ cause, message }))
    }
    if (cause._tag !== "Fatal" && !isDenial(cause)) report()
    return fail(new SqlError.LockTimeoutError({ cause, message: `nothing was written: ${describeFailure(cause)}` }))
  })

/** The command may have been applied, so the error is not retryable. */
class UnknownOutcome extends SqlError.ConnectionError {
  override get isRetryable(): boolean {
    return false
  }
}

/** Maps the failure of a proposed command. */
export const uncommitted = (cause: Failure): Failed =>
  cause._tag === "NotLeader" || cause._tag === "Busy"
    ? unavailable(cause)
    : fail(new UnknownOutcome({ cause, message: cause.message }))
