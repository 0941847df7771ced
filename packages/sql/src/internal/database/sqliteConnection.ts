/** A SQLite connection that executes application statements deterministically. */
import { constants, type DatabaseSync, type StatementSync } from "node:sqlite"
import { denialOf, isModuleProbe, ownTable, readOnlyDenial, type Source } from "../determinism/authorizer.ts"
import { rejectionOf } from "../determinism/errorClassification.ts"
import { install } from "../determinism/sqlFunctions.ts"
import { TimeAndSeed } from "../determinism/timeAndSeed.ts"
import { kindOf } from "../parsing/statementKind.ts"
import { dependsOnTime } from "../parsing/timeDependentSchema.ts"
import { isEmpty, tokenize } from "../parsing/tokenizer.ts"
import type { FormatVersion, Outcome, Rejection, Request, ResultSet, Row, Value } from "../protocol/statement.ts"
import { definitions, hasContentOption, hasStatistics, quote, virtualTables } from "./catalog.ts"
import { storedVersion, upgradeContent } from "./formatVersion.ts"
import { type Chunk, take } from "./rowChunks.ts"

interface Prepared {
  readonly statement: StatementSync
  readonly hasColumns: boolean
  /** The tables that the statement may change, including through triggers and foreign keys. */
  readonly tables: ReadonlySet<string>
  /** Whether the statement may change the schema or the query planner's statistics. */
  readonly changesPlans: boolean
}

/** The time and seed of internal statements. */
const internalRequest = { at: 0, seed: "" }

/** The size of each prepared statement cache. */
const maxPrepared = 500

const changing = new Set([constants.SQLITE_INSERT, constants.SQLITE_UPDATE, constants.SQLITE_DELETE])

/** `EXPLAIN` output includes the schema version and how often the connection has loaded the schema. */
const explainDenial = "EXPLAIN output differs between nodes: use EXPLAIN QUERY PLAN, or run it outside a transaction"

/** Increments the schema version and changes nothing else. */
const changeSchema = `CREATE VIEW ${ownTable}_version AS SELECT 1; DROP VIEW ${ownTable}_version`

/** The savepoint around a statement with `RETURNING`. */
const returningSavepoint = "effect_raft_statement"

export class SqliteConnection {
  readonly database: DatabaseSync
  #version: FormatVersion
  #timeAndSeed = new TimeAndSeed(internalRequest)
  readonly #prepared = { log: new Map<string, Prepared>(), query: new Map<string, Prepared>() }
  readonly #controls = new Map<string, StatementSync>()
  #source: Source = "node"
  #denial: string | undefined
  /** The running statement. Anything that SQLite compiles meanwhile usually comes from a virtual table module. */
  #running: Prepared | undefined
  #tables = new Set<string>()
  #writesStatistics = false
  #hasChangedPlans = false
  /** The tables that statements have changed. */
  touched = new Set<string>()

  constructor(database: DatabaseSync) {
    this.database = database
    this.#version = storedVersion(database)
    // Prevents writes to the shadow tables of virtual tables. Available since Node 24.12.
    if ("enableDefensive" in database) database.enableDefensive(true)
    install(database, () => this.#timeAndSeed)
    database.setAuthorizer((action, first, second) => {
      if (this.#running !== undefined && isModuleProbe(action, first)) return constants.SQLITE_OK
      const denial = denialOf(this.#source, action, first, second)
      if (denial !== undefined) {
        this.#denial = denial
        return constants.SQLITE_DENY
      }
      if (action === constants.SQLITE_ANALYZE) this.#writesStatistics = true
      if (changing.has(action) && first !== null) {
        if (first.startsWith("sqlite_stat")) this.#writesStatistics = true
        if (!first.startsWith("sqlite_")) this.#tables.add(first)
      }
      return constants.SQLITE_OK
    })
  }

  /** The format version whose semantics statements have. */
  get version(): FormatVersion {
    return this.#version
  }

  /** Adopts an upgrade by the write connection. Returns whether the version has changed. */
  refreshVersion(): boolean {
    if (this.#version === 2) return false
    this.#version = storedVersion(this.database)
    return this.#version === 2
  }

  /** Upgrades the database to version 2 in its own SQLite transaction. Returns the error if the data prevents that. */
  upgrade(): { readonly rejection: Rejection } | undefined {
    this.control("BEGIN IMMEDIATE")
    try {
      upgradeContent(this.database)
      this.control("COMMIT")
      return undefined
    } catch (error) {
      return { rejection: this.rejectionOf(error) }
    } finally {
      if (this.database.isTransaction) this.control("ROLLBACK")
      this.#hasChangedPlans = true
      this.restorePlans()
      this.refreshVersion()
    }
  }

  /** Runs an internal statement. */
  control(sql: string, ...values: ReadonlyArray<number | string | null>): void {
    this.#prepareInternal(sql).run(...values)
  }

  #prepareInternal(sql: string): StatementSync {
    const statement = this.#controls.get(sql) ?? this.database.prepare(sql)
    this.#controls.set(sql, statement)
    return statement
  }

  /** Whether the schema or the statistics have changed since the last `restorePlans`. */
  get hasChangedPlans(): boolean {
    return this.#hasChangedPlans
  }

  /**
   * Resets the query planner to the state of a new connection. Otherwise dropped indexes and rolled-back statistics
   * still influence plans, and nodes would return rows and tables in different orders. Call it only between SQLite
   * transactions, because full-text search keeps unflushed data in the schema.
   */
  restorePlans(): void {
    if (!this.#hasChangedPlans) return
    // Reloads the schema and the statistics.
    this.database.exec("PRAGMA writable_schema = RESET")
    // The cached table sets may reflect a trigger that was rolled back.
    this.#prepared.log.clear()
    this.#hasChangedPlans = false
  }

  /** Runs an internal query. */
  rowsOf(sql: string): ReadonlyArray<Readonly<Record<string, Value>>> {
    return this.database.prepare(sql).all()
  }

  /** Iterates over an internal query, with integers as `bigint` and a fixed clock. */
  iterate(sql: string, ...values: ReadonlyArray<Value>): Iterable<Readonly<Record<string, Value>>> {
    this.#timeAndSeed = new TimeAndSeed(internalRequest)
    const statement = this.database.prepare(sql)
    statement.setReadBigInts(true)
    return statement.iterate(...values)
  }

  /** Commits the SQLite transaction. Returns the error if that fails, as a deferred foreign key can. */
  commit(): { readonly rejection: Rejection } | undefined {
    try {
      // A schema change makes other connections reload the statistics. It may allocate a page, and page numbers are
      // visible to applications, so this condition must be deterministic.
      if (this.#hasChangedPlans && hasStatistics(this.database)) this.database.exec(changeSchema)
      this.control("COMMIT")
      return undefined
    } catch (error) {
      return { rejection: this.rejectionOf(error) }
    }
  }

  /** Runs an application statement. Throws on a node-local error. */
  run(request: Request, source: "log" | "query"): Outcome {
    const effective = source === "log" && kindOf(request.sql) === "read" ? "transactionRead" : source
    return this.#during(new TimeAndSeed(request), effective, () => {
      const prepared = this.#prepare(request.sql, source)
      for (const table of prepared.tables) this.touched.add(table)
      if (prepared.changesPlans) this.#hasChangedPlans = true
      this.#running = prepared
      return this.#execute(prepared, request)
    })
  }

  /** Starts a chunked query. Each call of the returned function yields the next chunk. */
  begin(request: Request): () => Chunk {
    const timeAndSeed = new TimeAndSeed(request)
    let rows: Iterator<Row> | undefined
    let isLast = false
    return () => {
      // Other statements may run between chunks.
      const outcome = this.#during(timeAndSeed, "query", () => {
        rows ??= this.#iterate(request)
        const chunk = take(rows)
        isLast = chunk.isLast
        return chunk.outcome
      })
      return { outcome, isLast: isLast || "rejection" in outcome }
    }
  }

  #during(timeAndSeed: TimeAndSeed, source: Source, work: () => Outcome): Outcome {
    this.#timeAndSeed = timeAndSeed
    const outcome = this.#attempt(source, work)
    if (this.#denial !== readOnlyDenial) return outcome
    // On first use of an R*Tree table, SQLite compiles write statements, which the authorizer denies for a query.
    // Initialize every virtual table internally, then retry.
    for (const name of virtualTables(this.database)) {
      this.#attempt("node", () => ({ rows: this.rowsOf(`SELECT 1 FROM ${quote(name)} LIMIT 0`) }))
    }
    return this.#attempt(source, work)
  }

  #attempt(source: Source, work: () => Outcome): Outcome {
    this.#source = source
    this.#denial = undefined
    try {
      return work()
    } catch (error) {
      return { rejection: this.rejectionOf(error) }
    } finally {
      this.#source = "node"
      this.#running = undefined
    }
  }

  #iterate({ bigints, form, params, sql }: Request): Iterator<Row> {
    const statement = this.database.prepare(sql)
    statement.setReadBigInts(bigints)
    statement.setReturnArrays(form === "values")
    return statement.iterate(...params)
  }

  /** Converts a deterministic error to a `Rejection`. Rethrows node-local errors. */
  rejectionOf(error: unknown): Rejection {
    return rejectionOf(error, this.database, { denial: this.#denial, changed: this.#running?.tables ?? new Set() })
  }

  #prepare(sql: string, source: "log" | "query"): Prepared {
    const cache = this.#prepared[source]
    const cached = cache.get(sql)
    if (cached !== undefined) return cached
    const kind = kindOf(sql)
    const isSchema = kind === "schema"
    if (isSchema && dependsOnTime(sql)) {
      throw new Error("an index, a generated column or a CHECK may not depend on the time of a statement")
    }
    // Some Node versions compile this to a statement that fails as if the database were closed.
    if (isSchema && isEmpty(sql)) throw new Error("the SQL string has no statement")
    const tokens = tokenize(sql)
    const isExplained = tokens.next().value === "explain"
    if (isExplained) {
      if (source === "log" && tokens.next().value !== "query") throw new Error(explainDenial)
      // SQLite checks for schema changes when it runs a statement, but not when it explains one.
      this.control("SELECT 1 FROM sqlite_schema LIMIT 1")
    }
    this.#tables = new Set()
    this.#writesStatistics = false
    const statement = this.database.prepare(sql)
    // Copy, because SQLite compiles other statements later.
    const tables = new Set(this.#tables)
    if (kind === "change") this.#rejectContentOption(tables)
    const hasColumns = statement.columns().length > 0
    const made = { statement, hasColumns, tables, changesPlans: isSchema || this.#writesStatistics }
    if (isSchema || kind === "savepoint" && this.#hasChangedPlans) {
      // Do not cache: the effect of IF EXISTS depends on the schema. Also clear the cache, because triggers determine
      // which tables other statements change. Rolling back to a savepoint can change the schema too.
      cache.clear()
      return made
    }
    if (isExplained) return made
    if (cache.size >= maxPrepared) cache.clear()
    cache.set(sql, made)
    return made
  }

  /**
   * An FTS5 table with the `content` option does not store the indexed text, so an application can make the index
   * inconsistent. Which statement then fails depends on what the connection has read before.
   */
  #rejectContentOption(tables: ReadonlySet<string>): void {
    for (const { name, sql } of this.#prepareInternal(definitions).all()) {
      if (!tables.has(String(name)) || !hasContentOption(String(sql))) continue
      throw new Error(`${name} could diverge between nodes: create this FTS5 table without the content option`)
    }
  }

  #execute({ hasColumns, statement }: Prepared, { bigints, form, params, sql }: Request): ResultSet {
    statement.setReadBigInts(bigints)
    statement.setReturnArrays(form === "values")
    const kind = kindOf(sql)
    if (hasColumns) {
      const read = () => statement.all(...params)
      return { rows: kind === "change" ? this.#returning(read) : read() }
    }
    const { changes, lastInsertRowid } = statement.run(...params)
    if (form !== "raw") return { rows: [] }
    // For a statement that changes no rows, SQLite reports the previous statement's count.
    return { rows: [], written: { changes: kind === "change" ? changes : 0, lastInsertRowid } }
  }

  /**
   * Runs a statement with `RETURNING`. If a returned integer is too large for JavaScript, the statement fails and its
   * changes are rolled back.
   */
  #returning<A>(run: () => A): A {
    const { database } = this
    const source = this.#source
    const control = (sql: string) => {
      this.#source = "node"
      this.control(sql)
      this.#source = source
    }
    control(`SAVEPOINT ${returningSavepoint}`)
    try {
      const rows = run()
      if (database.isTransaction) control(`RELEASE ${returningSavepoint}`)
      return rows
    } catch (error) {
      if (database.isTransaction) {
        if (!(error instanceof Error && "errcode" in error)) control(`ROLLBACK TO ${returningSavepoint}`)
        control(`RELEASE ${returningSavepoint}`)
      }
      throw error
    }
  }
}
