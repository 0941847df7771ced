/** A Kysely driver that runs its statements on a `SqlClient`. */
import * as PackageCopies from "effect-raft/shared/PackageCopies"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { SqlClient, SqlError } from "effect/sql"
import * as Stream from "effect/Stream"
import type { CompiledQuery, DatabaseConnection, Driver, QueryResult, Transaction, TransactionSettings } from "kysely"
import { quote } from "../../statements/parsing/scanner.ts"
import type { Written } from "../../statements/protocol/statement.ts"
import type { Services } from "../connection/promiseServices.ts"
import type { Purpose } from "../connection/sqlClient.ts"
import { withBuffers } from "../orm/buffers.ts"
import { atCaller, runForCaller } from "../orm/callerErrors.ts"
import { begin, type InteractiveTransaction } from "./interactiveTransaction.ts"
import { checkIntegers } from "./jsonHelpers.ts"
import { withInsertId } from "./lazyInsertId.ts"
import * as MigrationLock from "./migrationLock.ts"

/** The scope in which a driver begins transactions, and the purpose of those that may write. */
interface OwnTransactions {
  readonly scope: Scope.Scope
  readonly purpose: Purpose
}

/** `joined` means that the driver's services already carry a transaction. */
export type Transactions = OwnTransactions | "joined"

const keylessAdvice = "a transaction or Migrator on Kysely.make({ withoutForeignKeys: true })"

/** Rewrites an error that recommends `Sql.withoutForeignKeys`, because Kysely does not join that transaction. */
export const withKyselyAdvice = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.mapError(effect, (error) => {
    if (!SqlError.isSqlError(error) || !error.message.endsWith("Sql.withoutForeignKeys")) return error
    const message = error.message.replace("Wrap the migrator or the transaction in", "Use")
    Object.assign(error.reason, { message: message.replace("Sql.withoutForeignKeys", keylessAdvice) })
    return error
  })

/** Omits a rounded row ID, which only a statement that writes no rows can report. */
const insertIdOf = ({ lastInsertRowid: id }: Written) =>
  typeof id === "bigint" || Number.isSafeInteger(id) ? BigInt(id) : undefined

const isWritten = (raw: unknown): raw is Written => typeof raw === "object" && raw !== null && "changes" in raw

const resultOf = <Row>(raw: unknown, query?: object): QueryResult<Row> =>
  isWritten(raw)
    ? withInsertId({ rows: [], numAffectedRows: BigInt(raw.changes) }, query, raw, () => insertIdOf(raw))
    : { rows: Array.isArray(raw) ? raw.map(withBuffers) : [] }

class Connection implements DatabaseConnection {
  readonly #base: Services
  #transaction: InteractiveTransaction | undefined
  #running = new AbortController()
  readonly #transactions: Transactions
  #migration: { readonly scope: Scope.Closeable; readonly lock: () => Promise<void> } | undefined

  constructor(services: Services, transactions: Transactions) {
    this.#transactions = transactions
    this.#base = services
  }

  get services(): Services {
    return this.#transaction?.context ?? this.#base
  }

  get isMigrating(): boolean {
    return this.#migration !== undefined
  }

  async executeQuery<Row>(
    { parameters, query, sql }: Pick<CompiledQuery, "parameters" | "sql"> & Partial<CompiledQuery>,
    options?: { readonly signal?: AbortSignal | undefined }
  ): Promise<QueryResult<Row>> {
    const { raw } = Context.get(this.services, SqlClient.SqlClient).unsafe(sql, parameters)
    const { signal } = this.#running
    if (this.#migration !== undefined && this.#transaction === undefined) await this.#migration.lock()
    try {
      const result = await Effect.runPromiseWith(this.services)(withKyselyAdvice(raw), { signal })
      checkIntegers(sql, query, result)
      return resultOf(result, query)
    } catch (error) {
      // Hide the error of a cancelled query. Kysely has already rejected the caller's promise, and would print the
      // error.
      if (signal.aborted && options?.signal?.aborted === true) return { rows: [] }
      throw atCaller(error, sql)
    }
  }

  async *streamQuery<Row>({ parameters, query, sql }: CompiledQuery): AsyncIterableIterator<QueryResult<Row>> {
    // Skip the client's name transforms, because Kysely maps column names with its own plugins.
    const { stream } = Context.get(this.services, SqlClient.SqlClient).withoutTransforms().unsafe(sql, parameters)
    try {
      for await (const rows of Stream.toAsyncIterableWith(Stream.chunks(stream), this.services)) {
        checkIntegers(sql, query, rows)
        yield resultOf(rows)
      }
    } catch (error) {
      throw atCaller(error, sql)
    }
  }

  async cancelQuery(): Promise<void> {
    this.#running.abort()
    this.#running = new AbortController()
  }

  /** Only a migrator without a transaction needs the lock, so the first statement outside a transaction takes it. */
  async beginMigration(table: string, row: string): Promise<void> {
    if (this.#transactions === "joined") return
    const run = Effect.runPromiseWith(this.#base)
    const scope = Scope.forkUnsafe(this.#transactions.scope)
    const acquired = await run(Effect.cached(Scope.provide(MigrationLock.acquire(table, row), scope)))
    this.#migration = { scope, lock: () => run(Effect.flatMap(acquired, ({ check }) => check)) }
  }

  async endMigration(): Promise<void> {
    const scope = this.#migration?.scope
    this.#migration = undefined
    if (scope !== undefined) await Effect.runPromiseWith(this.#base)(Scope.close(scope, Exit.void))
  }

  async begin({ accessMode }: TransactionSettings): Promise<void> {
    const transactions = this.#transactions
    if (transactions === "joined") return
    const purpose = accessMode === "read only" ? "readOnly" : transactions.purpose
    this.#transaction = await runForCaller(this.#base, begin(purpose, transactions.scope))
  }

  /**
   * After a failed commit the connection stays in the ended transaction, so that later statements do not autocommit.
   */
  async end(action: "commit" | "rollback"): Promise<void> {
    if (this.#transaction === undefined) return
    await runForCaller(this.#base, withKyselyAdvice(this.#transaction[action]))
    this.#transaction = undefined
  }
}

PackageCopies.shareClass(Connection, "sql/KyselyConnection")

export const own = (connection: DatabaseConnection): Connection => {
  if (connection instanceof Connection) return connection
  throw new TypeError("the connection belongs to another Kysely driver")
}

export const servicesOf = (transaction: Pick<Transaction<unknown>, "getExecutor">): Promise<Services> =>
  transaction.getExecutor().provideConnection(async (each) => own(each).services)

const savepointStatement = (verb: string) => async (connection: DatabaseConnection, name: string) => {
  await own(connection).executeQuery({ sql: `${verb} ${quote(name)}`, parameters: [] })
}

export const make = (services: Services, transactions: Transactions): Driver => ({
  init: async () => {},
  acquireConnection: async () => new Connection(services, transactions),
  beginTransaction: (connection, settings) => own(connection).begin(settings),
  commitTransaction: (connection) => own(connection).end("commit"),
  rollbackTransaction: (connection) => own(connection).end("rollback"),
  savepoint: savepointStatement("SAVEPOINT"),
  rollbackToSavepoint: savepointStatement("ROLLBACK TO"),
  releaseSavepoint: savepointStatement("RELEASE"),
  releaseConnection: async () => {},
  destroy: async () => {}
})
