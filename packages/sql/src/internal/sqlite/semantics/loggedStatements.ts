/** Runs the statements of commands and transactions with the semantics of format version 2 or later. */
import { constants } from "node:sqlite"
import { isOn, pragmaOf } from "../../statements/parsing/pragma.ts"
import { tokensOf } from "../../statements/parsing/scanner.ts"
import { isDropTable, memoize, type StatementKind } from "../../statements/parsing/statementKind.ts"
import type { FormatVersion, Request, ResultSet } from "../../statements/protocol/statement.ts"
import type { Action } from "../determinism/authorizer.ts"
import { dateFunctions } from "../determinism/sqlFunctions.ts"
import type { TimeAndSeed } from "../determinism/timeAndSeed.ts"
import { atomically, type Connection, flushing } from "./atomicWrite.ts"
import { withClockGuard } from "./clockGuard.ts"
import { isTableFromQuery } from "./dateExpressions.ts"
import { ForeignKeys } from "./foreignKeys.ts"
import * as Format2 from "./legacy/format2/rowWrite.ts"
import type { PreparedStatement } from "./preparedStatement.ts"
import { RowIdGuard } from "./rowIdGuard.ts"
import type { SchemaCache } from "./schemaCache.ts"
import { rejectRandomNames } from "./sqliteRandomness.ts"
import { riskOf } from "./transientRowIds.ts"

export interface LoggedStatement {
  readonly version: FormatVersion
  readonly request: Request
  readonly kind: StatementKind
  /** Whether the statement is not part of a transaction or a batch. */
  readonly isAlone: boolean
  readonly prepare: (isCached: boolean) => PreparedStatement
  /** Resets the time and the random numbers to the start of the statement. */
  readonly restart: () => TimeAndSeed
}

/** The error for `PRAGMA foreign_keys = OFF` outside a transaction, where it could not affect the next statement. */
const lonePragma = "PRAGMA foreign_keys = OFF lasts until the end of its transaction: " +
  "send it in one transaction or SQL string with the statements that need it, or use Sql.withoutForeignKeys"

/** Whether the SQL is a pragma. Pragmas must not be cached, because SQLite evaluates them while compiling. */
const isPragma = memoize((sql) => /pragma/i.test(sql) && pragmaOf(tokensOf(sql)) !== undefined)

export class LoggedStatements {
  readonly #connection: Connection
  readonly #schema: SchemaCache
  readonly rowIds: RowIdGuard
  readonly #foreignKeys: ForeignKeys
  /** The tables and views whose column names the running statement reveals. */
  readonly #inspected = new Set<string>()
  #isRunning = false

  constructor(connection: Connection, schema: SchemaCache) {
    this.#connection = connection
    this.#schema = schema
    this.rowIds = new RowIdGuard(connection)
    this.#foreignKeys = new ForeignKeys(connection)
  }

  /** Resets the foreign key pragmas after a SQLite transaction that contained a schema statement or a pragma. */
  endTransaction(): void {
    this.#foreignKeys.reset()
  }

  /** Observes an authorized action. Returns whether SQLite must read its column as NULL. */
  ignores(compiled: Action): boolean {
    const { action, first, second } = compiled
    if (action === constants.SQLITE_PRAGMA && /^table_x?info$/i.test(first ?? "") && second !== null) {
      if (this.#isRunning) this.#inspected.add(second)
    }
    return this.#foreignKeys.ignores(compiled)
  }

  /** Runs a statement, and throws if it fails. */
  run(statement: LoggedStatement): ResultSet {
    const { kind, request } = statement
    this.#isRunning = true
    try {
      if (kind === "read" || kind === "savepoint") {
        return this.#execute(statement.prepare(!isPragma(request.sql)), request)
      }
      if (isPragma(request.sql)) return atomically(this.#connection, () => this.#setPragma(statement))
      return atomically(this.#connection, () =>
        this.#foreignKeys.isOffFor(request.sql)
          ? this.#foreignKeys.unenforced(() => statement.prepare(false), (prepared) => this.#write(statement, prepared))
          : this.#write(statement, statement.prepare(true)))
    } finally {
      this.#isRunning = false
      if (this.#inspected.size > 0) this.#inspected.clear()
    }
  }

  #setPragma(statement: LoggedStatement): ResultSet {
    try {
      return this.#write(statement, statement.prepare(true))
    } catch (error) {
      this.#foreignKeys.undoPragma()
      throw error
    }
  }

  #execute(prepared: PreparedStatement, request: Request): ResultSet {
    const result = prepared.execute(request, true)
    for (const table of this.#inspected) rejectRandomNames(this.#connection, table)
    return result
  }

  #write(statement: LoggedStatement, prepared: PreparedStatement): ResultSet {
    const { request, restart, version } = statement
    const connection = this.#connection
    const { access, kind } = prepared
    const execute = () => this.#execute(prepared, request)
    if (version === 2) {
      return kind === "schema"
        ? this.#changeSchema(statement, prepared)
        : Format2.writeRows(connection, this.#schema, access, { request, restart, execute })
    }
    const changeSchema = () => flushing(connection, () => this.#changeSchema(statement, prepared))
    // Schema changes skip the guards below, except `DROP TABLE`, which can fire triggers through a foreign key.
    if (kind === "schema" && !isDropTable(request.sql)) return changeSchema()
    const tables = [...access.filled].map((name) => this.#schema.table(name))
    const mayBuffer = [...access.tables].some((name) => this.#schema.table(name).module?.startsWith("fts"))
    const write = kind === "schema" ? changeSchema : mayBuffer ? () => flushing(connection, execute) : execute
    const risk = prepared.rowIdRisk ??= riskOf(connection, this.#schema, request.sql, access)
    return this.rowIds.run(
      risk,
      request.params,
      () => withClockGuard(connection, version, tables, access.functions, restart(), write)
    )
  }

  #changeSchema({ isAlone, request, restart }: LoggedStatement, prepared: PreparedStatement): ResultSet {
    const tokens = tokensOf(request.sql)
    const pragma = pragmaOf(tokens)
    if (isAlone && pragma?.name === "foreign_keys" && !isOn(pragma.argument ?? "on")) throw new Error(lonePragma)
    if (isTableFromQuery(tokens)) { for (const table of prepared.access.created) this.#inspected.add(table) }
    // Disable the clock in other DDL, where only indexes, generated columns and CHECKs can call date functions.
    else if (!isDropTable(request.sql)) restart().barredFunctions = dateFunctions
    const result = this.#execute(prepared, request)
    if (pragma !== undefined) this.#foreignKeys.observe(pragma)
    return result
  }
}
