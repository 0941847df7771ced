/** Makes a `SqlClient` on anything that can reach a node. */
import type { ReadOptions } from "effect-raft/Raft"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { SqlClient, SqlError, Statement } from "effect/sql"
import type { Connection } from "effect/sql/SqlConnection"
import { Lost } from "../database/openTransaction.ts"
import { kindOf } from "../parsing/statementKind.ts"
import * as ConflictRetry from "../transactions/conflictRetry.ts"
import { type Backend, Transaction } from "./backend.ts"
import * as Connections from "./connection.ts"
import * as EncodeRequest from "./encodeRequest.ts"
import * as Errors from "./errors.ts"

export interface Options {
  /**
   * How often a transaction runs again after another one has changed what it had seen. Then it fails with `SqlError`
   * and `SerializationError`. The default is 20, and 0 leaves it to the program.
   */
  readonly repeats?: number | undefined
  /** Makes the names of columns in the program of those in the database, such as `String.snakeToCamel`. */
  readonly transformResultNames?: ((name: string) => string) | undefined
  /** Makes the names of columns in the database of those in the program, such as `String.camelToSnake`. */
  readonly transformQueryNames?: ((name: string) => string) | undefined
}

/** What the next transaction is for. Other drivers take each one for an ordinary one. */
export type Purpose = "ordinary" | "readOnly" | "withoutForeignKeys"

export const CurrentPurpose = Context.Reference<Purpose>("@effect-raft/sql/CurrentPurpose", {
  defaultValue: () => "ordinary"
})

/** Commits a transaction, or fails if the program would see something else by now. */
const commit = (access: Backend, transaction: Transaction): Effect.Effect<void, SqlError.SqlError> => {
  const { end, steps } = transaction
  const fail = Connections.failIn(transaction)
  if (end instanceof Lost) return fail(end)
  if (end === "rolled back") {
    const message = "a statement has rolled back the transaction"
    return Errors.fail(new SqlError.UnknownError({ cause: new Error(message), message, operation: "commit" }))
  }
  if (steps.length === 0) return Effect.void
  if (steps.every(({ sql }) => kindOf(sql) === "read")) {
    return Effect.flatMap(
      Connections.Consistency,
      (options) => Effect.catch(access.check(transaction, options), fail)
    )
  }
  return Effect.flatMap(Effect.catch(access.commit(transaction), Errors.uncommitted), (reply) => {
    if ("lost" in reply) return fail(new Lost(reply.lost))
    return "refusal" in reply ? Errors.refused(reply.refusal) : Effect.void
  })
}

const isProven = ({ consistency = "linearizable" }: ReadOptions): boolean => consistency === "linearizable"

/**
 * What a program sees, and the errors that it concludes from it, must not be older than its beginning. The end of the
 * transaction proves that. So the beginning relies on the lease of the leader, which saves asking the other members.
 */
const begin = (access: Backend): Effect.Effect<void, SqlError.SqlError> =>
  Effect.flatMap(Connections.Consistency, (options) => {
    const quick = isProven(options) ? { ...options, consistency: "lease" as const } : options
    return Effect.catch(access.catchUp(quick), Errors.unavailable)
  })

/** An effect that fails puts nothing into the log. So it is proven here that it would still see the same. */
const proving =
  (access: Backend) => <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E | SqlError.SqlError, R> =>
    Effect.catchCause(effect, (cause) =>
      Effect.gen(function*() {
        const transaction = (yield* ConflictRetry.CurrentAttempt)?.transaction
        const options = yield* Connections.Consistency
        const hasSeen = transaction !== undefined && transaction.steps.length > 0 && !(transaction.end instanceof Lost)
        if (hasSeen && isProven(options) && !Cause.hasInterrupts(cause)) {
          yield* Effect.catch(access.check(transaction, options), Connections.failIn(transaction))
        }
        return yield* Effect.failCause(cause)
      }))

export const make = Effect.fnUntraced(function*(access: Backend, options: Options) {
  const { repeats = 20, transformQueryNames, transformResultNames } = options
  const makeRequest = yield* EncodeRequest.make
  const transactions = new WeakMap<Connection, ConflictRetry.Attempt & { readonly transaction: Transaction }>()
  const connectTo = (target: Connections.Target) => Connections.make(access, makeRequest, target)

  const plain = connectTo(undefined)

  const connect = Effect.fnUntraced(function*() {
    const attempt = yield* ConflictRetry.CurrentAttempt
    // `sql.reserve` asks for a connection without a transaction.
    if (attempt === undefined || attempt.hasBegun) return plain
    attempt.hasBegun = true
    const purpose = yield* CurrentPurpose
    if (purpose === "readOnly") {
      const options = yield* Connections.Consistency
      return connectTo(yield* Effect.catch(attempt.restore(access.view(options)), Errors.unavailable))
    }
    const transaction = new Transaction(purpose === "withoutForeignKeys")
    attempt.transaction = transaction
    yield* Effect.addFinalizer(() => access.forget(transaction))
    const connection = connectTo(transaction)
    transactions.set(connection, { ...attempt, transaction })
    return connection
  })

  const client = yield* SqlClient.make({
    acquirer: Effect.succeed(plain),
    borrower: (use) => use(plain),
    transactionAcquirer: connect(),
    compiler: Statement.makeCompilerSqlite(transformQueryNames),
    transformRows: transformResultNames && Statement.defaultTransforms(transformResultNames).array,
    driver: "raft",
    spanAttributes: [["db.system.name", "sqlite"]],
    begin: (connection) => transactions.get(connection)?.restore(begin(access)) ?? Effect.void,
    isTransaction: (connection) => (transactions.get(connection)?.transaction.end ?? "open") === "open",
    releaseSavepoint: (name) => `RELEASE SAVEPOINT ${name}`,
    rollbackSavepoint: (name) => `ROLLBACK TO SAVEPOINT ${name}`,
    commit: (connection) => {
      const known = transactions.get(connection)
      return known === undefined ? Effect.void : known.restore(commit(access, known.transaction))
    }
  })

  const { transactionService, withTransaction } = client
  const repeated = ConflictRetry.make(repeats)
  const proven = proving(access)
  return Object.assign(client, {
    withTransaction: <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E | SqlError.SqlError, R> =>
      Effect.flatMap(
        Effect.serviceOption(transactionService),
        (outer) => Option.isSome(outer) ? withTransaction(effect) : repeated(withTransaction(proven(effect)))
      )
  })
})
