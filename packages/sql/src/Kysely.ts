/**
 * Runs Kysely on the replicated database. It needs the package `kysely`.
 *
 * @since 0.5.0
 */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { SqlClient } from "effect/sql"
import { type Dialect, Kysely, type KyselyConfig, type Transaction, type TransactionBuilder } from "kysely"
import { runInTransaction, type Services, services } from "./internal/client/connection/promiseServices.ts"
import * as Client from "./internal/client/connection/sqlClient.ts"
import * as Dialects from "./internal/client/kysely/dialect.ts"
import * as Driver from "./internal/client/kysely/driver.ts"
import { withLazyInsertIds } from "./internal/client/kysely/lazyInsertId.ts"
import * as OutsideWrites from "./internal/client/transactions/outsideWrites.ts"

/**
 * Options for `make`, including Kysely's `plugins` and `log`.
 *
 * @category models
 * @since 0.5.0
 */
export interface Options extends Omit<KyselyConfig, "dialect"> {
  /**
   * Turns foreign key enforcement off in this instance's transactions, like `Sql.withoutForeignKeys`. Use it for a
   * `Migrator`. Statements outside a transaction still enforce foreign keys. Default: `false`.
   */
  readonly withoutForeignKeys?: boolean | undefined
}

const dialectFor = Effect.fnUntraced(function*(purpose: Client.Purpose) {
  return Dialects.make(Driver.make(yield* services, { scope: yield* Effect.scope, purpose }))
})

/**
 * A Kysely dialect for the current `SqlClient`, for libraries that create their own `Kysely`. Prefer `make`.
 *
 * A dialect cannot retry a transaction. To avoid conflicts, each transaction takes a reservation, which makes other
 * writers wait. A transaction can still fail with `SerializationError` if a write was already in flight. Closing the
 * scope rolls back open transactions.
 *
 * @category constructors
 * @since 0.5.0
 */
export const dialect: Effect.Effect<Dialect, never, SqlClient.SqlClient | Scope> = dialectFor("interactive")

/** Runs a Kysely callback in the current transaction. An exception becomes a defect, which `runPromise` rethrows. */
const inTransaction = <DB, A>(callback: (transaction: Transaction<DB>) => Promise<A>, options: Options) =>
  Effect.flatMap(Effect.context<SqlClient.SqlClient>(), (context) => {
    const database = new Kysely<DB>({ ...options, dialect: Dialects.make(Driver.make(context, "joined")) })
    return Effect.promise(() => database.transaction().execute((each) => callback(withLazyInsertIds(each))))
  })

/** Replaces a builder's `execute` with a version that retries. Every isolation level is serializable. */
const withRetries = <DB>(
  builder: TransactionBuilder<DB>,
  context: Services,
  options: Options,
  isReadOnly: boolean
): TransactionBuilder<DB> => {
  const writePurpose = options.withoutForeignKeys === true ? "withoutForeignKeys" : "ordinary"
  const purpose = isReadOnly ? "readOnly" : writePurpose
  const { setAccessMode, setIsolationLevel } = builder
  const overrides: Pick<TransactionBuilder<DB>, "execute" | "setAccessMode" | "setIsolationLevel"> = {
    execute: (callback) =>
      Effect.runPromiseWith(context)(
        Driver.withKyselyAdvice(Client.withPurpose(purpose, inTransaction(OutsideWrites.track(callback), options)))
      ),
    setAccessMode: (mode) => withRetries(setAccessMode.call(builder, mode), context, options, mode === "read only"),
    setIsolationLevel: (level) => withRetries(setIsolationLevel.call(builder, level), context, options, isReadOnly)
  }
  return Object.assign(builder, overrides)
}

/**
 * Creates a `Kysely` for the current `SqlClient`, of a member or of a remote client. Its promises reject with
 * `SqlError`.
 *
 * Like `withTransaction`, its `transaction().execute(callback)` runs the callback again after a conflict. Other
 * transactions are not retried (see `dialect`): those from `startTransaction()`, and those of any instance that
 * `withPlugin` returns.
 *
 * Its queries join no surrounding `sql.withTransaction`, and keep the `Sql.Consistency` and `Sql.StatementTimeout` of
 * this call. To cancel a query, pass a `signal` with `inflightQueryAbortStrategy: "cancel query"`.
 *
 * @category constructors
 * @since 0.5.0
 */
export const make = <DB>(options: Options = {}): Effect.Effect<Kysely<DB>, never, SqlClient.SqlClient | Scope> =>
  Effect.gen(function*() {
    const context = yield* services
    class ReplicatedKysely extends Kysely<DB> {
      override transaction(): TransactionBuilder<DB> {
        return withRetries(super.transaction(), context, options, false)
      }
    }
    const purpose = options.withoutForeignKeys === true ? "interactiveWithoutForeignKeys" : "interactive"
    return new ReplicatedKysely({ ...options, dialect: yield* dialectFor(purpose) })
  })

/**
 * Runs an effect in a Kysely transaction, so that its SQL commits or rolls back with the transaction. The promise
 * rejects with the effect's error.
 *
 * ```ts
 * await db.transaction().execute(async (trx) => {
 *   await trx.insertInto("users").values({ name }).execute()
 *   await Kysely.runEffect(trx, queue.offer({ name }))
 * })
 * ```
 *
 * @category transactions
 * @since 0.6.0
 */
export const runEffect = async <A, E>(
  transaction: Pick<Transaction<unknown>, "getExecutor" | "isTransaction">,
  effect: Effect.Effect<A, E, SqlClient.SqlClient>
): Promise<A> =>
  runInTransaction(await transaction.getExecutor().provideConnection(async (each) => Driver.own(each).services), effect)
