/** A Kysely driver that runs its statements on a `SqlClient`. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import { SqlClient } from "effect/sql"
import * as Stream from "effect/Stream"
import type { CompiledQuery, DatabaseConnection, Driver, QueryResult, TransactionSettings } from "kysely"
import type { Written } from "../protocol/statement.ts"
import { begin, type InteractiveTransaction } from "./interactiveTransaction.ts"

/** The services with which statements run. */
export type Services = Context.Context<SqlClient.SqlClient>

/** The scope in which a driver begins transactions, or `joined` if its services already carry a transaction. */
export type Transactions = Scope | "joined"

const isWritten = (raw: unknown): raw is Written => typeof raw === "object" && raw !== null && "changes" in raw

const resultOf = <Row>(raw: unknown): QueryResult<Row> =>
  isWritten(raw)
    ? { rows: [], numAffectedRows: BigInt(raw.changes), insertId: BigInt(raw.lastInsertRowid) }
    : { rows: Array.isArray(raw) ? raw : [] }

class Connection implements DatabaseConnection {
  readonly #base: Services
  #transaction: InteractiveTransaction | undefined
  #running = new AbortController()

  constructor(services: Services) {
    this.#base = services
  }

  get #services(): Services {
    return this.#transaction?.context ?? this.#base
  }

  async executeQuery<Row>(
    { parameters, sql }: Pick<CompiledQuery, "parameters" | "sql">,
    options?: { readonly signal?: AbortSignal | undefined }
  ): Promise<QueryResult<Row>> {
    const { raw } = Context.get(this.#services, SqlClient.SqlClient).unsafe(sql, parameters)
    const { signal } = this.#running
    try {
      return resultOf(await Effect.runPromiseWith(this.#services)(raw, { signal }))
    } catch (error) {
      // Hide the error of a cancelled query. Kysely has already rejected the caller's promise, and would print it.
      if (signal.aborted && options?.signal?.aborted === true) return { rows: [] }
      throw error
    }
  }

  async *streamQuery<Row>({ parameters, sql }: CompiledQuery): AsyncIterableIterator<QueryResult<Row>> {
    // Skip the client's name transforms, because Kysely maps column names with its own plugins.
    const { stream } = Context.get(this.#services, SqlClient.SqlClient).withoutTransforms().unsafe(sql, parameters)
    for await (const rows of Stream.toAsyncIterableWith(Stream.chunks(stream), this.#services)) yield resultOf(rows)
  }

  async cancelQuery(): Promise<void> {
    this.#running.abort()
    this.#running = new AbortController()
  }

  async begin({ accessMode }: TransactionSettings, scope: Scope): Promise<void> {
    const purpose = accessMode === "read only" ? "readOnly" : "interactive"
    this.#transaction = await Effect.runPromiseWith(this.#base)(begin(purpose, scope))
  }

  /**
   * After a failed commit the connection stays in the ended transaction, so that later statements do not autocommit.
   */
  async end(action: "commit" | "rollback"): Promise<void> {
    if (this.#transaction === undefined) return
    await Effect.runPromiseWith(this.#base)(this.#transaction[action])
    this.#transaction = undefined
  }
}

const own = (connection: DatabaseConnection): Connection => {
  if (connection instanceof Connection) return connection
  throw new TypeError("the connection belongs to another Kysely driver")
}

const savepointStatement = (verb: string) => async (connection: DatabaseConnection, name: string) => {
  await own(connection).executeQuery({ sql: `${verb} "${name.replaceAll("\"", "\"\"")}"`, parameters: [] })
}

export const make = (services: Services, transactions: Transactions): Driver => ({
  init: async () => {},
  acquireConnection: async () => new Connection(services),
  beginTransaction: async (connection, settings) => {
    if (transactions !== "joined") await own(connection).begin(settings, transactions)
  },
  commitTransaction: (connection) => own(connection).end("commit"),
  rollbackTransaction: (connection) => own(connection).end("rollback"),
  savepoint: savepointStatement("SAVEPOINT"),
  rollbackToSavepoint: savepointStatement("ROLLBACK TO"),
  releaseSavepoint: savepointStatement("RELEASE"),
  releaseConnection: async () => {},
  destroy: async () => {}
})
