/** A SQLite connection that executes application statements deterministically. */
import { constants, type DatabaseSync, type StatementSync } from "node:sqlite"
import { quote } from "../../statements/parsing/scanner.ts"
import { isDrop, isExplain, kindOf, type StatementKind } from "../../statements/parsing/statementKind.ts"
import { denied } from "../../statements/protocol/rejections.ts"
import type {
  Chunk,
  FormatVersion,
  Outcome,
  Rejection,
  Request,
  Row,
  Value
} from "../../statements/protocol/statement.ts"
import { hasStatistics, virtualTables } from "../catalog.ts"
import { isDefaultCall } from "../compiled/defaultCalls.ts"
import { maxResultBytes, take } from "../compiled/rowChunks.ts"
import { StatementAccess } from "../compiled/statementAccess.ts"
import {
  type Action,
  baseDenial,
  denialOf,
  isModuleProbe,
  isRowCapture,
  ownTable,
  readOnlyDenial,
  rowIdObserver,
  type Source
} from "../determinism/authorizer.ts"
import { indexedClock, rejectionOf } from "../determinism/errorClassification.ts"
import { dateFunctions, install } from "../determinism/sqlFunctions.ts"
import { TimeAndSeed } from "../determinism/timeAndSeed.ts"
import { runStatement } from "../runStatement.ts"
import { keepingCounters } from "../semantics/counters.ts"
import { conversions } from "../semantics/legacy/format1/functions.ts"
import * as Format1 from "../semantics/legacy/format1/statements.ts"
import { findVersion1Dependencies } from "../semantics/legacy/format1/upgradeCheck.ts"
import { OpenedIndexes } from "../semantics/legacy/format2/openedIndexes.ts"
import { contentDenial, createsContentTable, rejectWrite } from "../semantics/legacy/format4/contentOption.ts"
import { LoggedStatements } from "../semantics/loggedStatements.ts"
import { hasSwitchedMath, portableFunctions } from "../semantics/mathSwitch.ts"
import { PreparedStatement } from "../semantics/preparedStatement.ts"
import { SchemaCache } from "../semantics/schemaCache.ts"
import * as SearchContent from "../semantics/search/searchContent.ts"
import { SearchState, withoutCursorId } from "../semantics/search/searchState.ts"
import { counterDenial, rejectText } from "../semantics/textRules.ts"
import { storedVersion, upgradeContent } from "./formatVersion.ts"
import { SampleQueries } from "./sampleQueries.ts"

/** The time and seed of internal statements. */
const internalRequest = { at: 0, seed: "" }

/** The size of each prepared statement cache. */
const maxPrepared = 500

/** The maximum total length of the SQL in each cache. A compiled statement takes many times the size of its SQL. */
const maxPreparedLength = 512 * 1024

/** Increments the schema version and changes nothing else. */
const changeSchema = `CREATE VIEW ${ownTable}_version AS SELECT 1; DROP VIEW ${ownTable}_version`

const rowWrites = new Set([constants.SQLITE_INSERT, constants.SQLITE_UPDATE, constants.SQLITE_DELETE])

/**
 * Whether FTS5 may be compiling the statement that stores an option. FTS5 caches that statement, but compiles it again
 * after `restorePlans`.
 */
const storesOption = ({ action, first }: Action): boolean =>
  action === constants.SQLITE_INSERT && first?.endsWith("_config") === true

/** Whether a write may set `automerge`, the only option of FTS3 and FTS4. The authorizer does not report that. */
const setsAutomerge = ({ params, sql }: Request): boolean =>
  /automerge=/i.test(sql) || params.some((value) => typeof value === "string" && /^automerge=/i.test(value))

const never = (): boolean => false

export const rolledBack: { readonly rejection: Rejection } = {
  rejection: { errcode: 1, message: "an earlier statement has rolled back the transaction" }
}

export class SqliteConnection {
  readonly database: DatabaseSync
  #version: FormatVersion
  /** Whether FTS5 tables may have the `content` option. See `formatVersion.ts`. */
  #allowsContent = false
  /** The schema version that a read connection's caches belong to. */
  #schemaVersion: Value | undefined
  #timeAndSeed = new TimeAndSeed(internalRequest)
  readonly #prepared = { log: new Map<string, PreparedStatement>(), query: new Map<string, PreparedStatement>() }
  /** The total length of the SQL in each cache, unless that cache is empty. */
  readonly #preparedLength = { log: 0, query: 0 }
  readonly #samples: SampleQueries
  readonly #controls = new Map<string, StatementSync>()
  #source: Source = "node"
  #denial: string | undefined
  /** The running statement. Anything that SQLite compiles meanwhile usually comes from a virtual table module. */
  #running: PreparedStatement | undefined
  /** Whether the running statement could exhaust an `AUTOINCREMENT` table. */
  #isNearRowIdLimit = never
  /** Whether the current command is known to reach the row ID limit. See `rowIdProbe.ts`. */
  reachesRowIdLimit = false
  #compiling: StatementAccess | undefined
  /** Whether the current statement is an `EXPLAIN`, which compiles a write without running it. */
  #isExplaining = false
  #hasChangedPlans = false
  /**
   * Whether a virtual table may have cached something that other nodes lack: a full-text option, which survives a
   * rollback, or a query on its content that only a read may compile.
   */
  #hasSetOption = false
  #openedIndexes = new OpenedIndexes()
  /** The tables that statements have changed. */
  touched = new Set<string>()
  /** The number of statements that have read internal tables. See `StatementAccess`. */
  internalReads = 0
  /** Runs internal SQL, also in the middle of an application statement. */
  readonly #internal = {
    rows: (sql: string, ...values: ReadonlyArray<Value>) =>
      this.#asNode(() => this.#prepareInternal(sql).all(...values)),
    exec: (sql: string) => this.#asNode(() => this.database.exec(sql)),
    control: (sql: string) => this.#asNode(() => this.control(sql)),
    setDefensive: (isOn: boolean) => this.database.enableDefensive(isOn),
    isTransaction: () => this.database.isTransaction
  }
  readonly schema = new SchemaCache(this.#internal)
  readonly searchState: SearchState
  readonly #logged = new LoggedStatements(this.#internal, this.schema)

  constructor(database: DatabaseSync) {
    this.database = database
    this.#samples = new SampleQueries(database)
    this.searchState = new SearchState(database)
    this.#version = storedVersion(database)
    // Defensive mode prevents writes to the shadow tables of virtual tables.
    this.database.enableDefensive(true)
    this.#installFunctions(this.#version)
    database.setAuthorizer((action, first, second, schema, trigger) =>
      this.#authorize({ action, first, second, schema, trigger })
    )
  }

  #installFunctions(version: FormatVersion): void {
    this.#allowsContent = hasSwitchedMath(this.database)
    install(
      this.database,
      () => this.#timeAndSeed,
      portableFunctions(this.database),
      version === 1 ? conversions : undefined
    )
    if (this.#version >= 4) {
      this.database.function(rowIdObserver, this.#logged.rowIds.observe)
    }
  }

  #authorize(compiled: Action): number {
    const { action, first, second } = compiled
    const source = this.#source
    // Check this before the early return below: FTS5 may also store an option during an internal savepoint.
    this.#hasSetOption ||= this.#compiling === undefined && storesOption(compiled)
    if (source === "node" || this.#running !== undefined && isModuleProbe(action, first)) return constants.SQLITE_OK
    // Do not record row capture in `StatementAccess`, which stays cached after the checked command has ended.
    if (isRowCapture(compiled)) return constants.SQLITE_OK
    // SQLite compiles a running statement again after a schema change.
    const statement = this.#compiling ?? this.#running?.access
    if (statement !== undefined && isDefaultCall(compiled, statement)) return constants.SQLITE_OK
    // A virtual table may compile its internal writes during a read, but only once per connection. Denying them would
    // fail the read only on the nodes that have not compiled them yet.
    const isForModule = this.#version >= 2 && source === "transactionRead" && this.#running !== undefined &&
      (this.#version >= 4 || !this.#openedIndexes.has(first))
    if (action === constants.SQLITE_CREATE_TABLE && this.#running !== undefined) this.#openedIndexes.add(first)
    if ((this.#isExplaining || isForModule) && rowWrites.has(action)) return constants.SQLITE_OK
    // A query is not in the log, so it gets the current rules at any version.
    const denial = this.#version === 1 && source !== "query"
      ? baseDenial(source, action, first, second)
      : denialOf(source, compiled)
    if (denial !== undefined) {
      this.#denial = denial
      return constants.SQLITE_DENY
    }
    this.#hasSetOption ||= source === "query" && this.#running !== undefined && denialOf("log", compiled) !== undefined
    this.#compiling?.record(compiled)
    return this.#logged.ignores(compiled) ? constants.SQLITE_IGNORE : constants.SQLITE_OK
  }

  #asNode<A>(work: () => A): A {
    const source = this.#source
    this.#source = "node"
    try {
      return work()
    } finally {
      this.#source = source
    }
  }

  /** The format version, which determines the semantics of statements. */
  get version(): FormatVersion {
    return this.#version
  }

  kindOf(sql: string): StatementKind {
    return this.#version === 1 ? Format1.kindOf(sql) : kindOf(sql)
  }

  /**
   * Whether later statements get the same results if this one is omitted. Not every read can be omitted: an `fts5vocab`
   * query flushes a full-text index. This rule cannot change, because old log entries depend on it. An `EXPLAIN` of a
   * write is therefore handled separately, before logging; see `explainsWrite`.
   */
  isSkippable(sql: string): boolean {
    return this.kindOf(sql) === "read" && (this.#version === 1 || !this.schema.hasVocabularyTable)
  }

  /**
   * Starts a read transaction, and adopts the write connection's schema changes and format upgrade. SQLite checks for
   * schema changes only when it runs a statement that reads a table, which is too late for pragmas and column names.
   */
  beginRead(): void {
    this.control("BEGIN")
    const schemaVersion = this.#prepareInternal("PRAGMA schema_version").get()?.["schema_version"]
    if (schemaVersion === this.#schemaVersion) return
    this.#forgetSchema()
    this.control("SELECT 1 FROM sqlite_schema LIMIT 1")
    this.#version = storedVersion(this.database)
    this.#installFunctions(this.#version)
    this.#schemaVersion = schemaVersion
  }

  #forgetSchema(): void {
    this.#samples.clear()
    this.#prepared.log.clear()
    this.#prepared.query.clear()
    this.schema.clear()
    this.searchState.clear()
  }

  /** Upgrades the database in its own SQLite transaction. Returns the error if the data prevents that. */
  upgrade(version: FormatVersion): { readonly rejection: Rejection } | undefined {
    this.control("BEGIN IMMEDIATE")
    try {
      this.#timeAndSeed = new TimeAndSeed(internalRequest)
      this.#installFunctions(version)
      // An upgrade to version 2 skips these checks, because old log entries must keep their outcome.
      if (this.#version === 1 && version >= 4) {
        const dependencies = findVersion1Dependencies(this.database)
        if (dependencies.length > 0) throw new Error(dependencies.join("; "))
        // Make `REINDEX` fail for a value such as `now`, whose index entry no later statement could find.
        this.#timeAndSeed.barredFunctions = dateFunctions
      }
      upgradeContent(this.database, version)
      this.control("COMMIT")
      return undefined
    } catch (error) {
      return { rejection: this.rejectionOf(error) }
    } finally {
      if (this.database.isTransaction) this.control("ROLLBACK")
      this.#timeAndSeed.barredFunctions = []
      this.#hasChangedPlans = true
      this.restorePlans()
      this.#version = storedVersion(this.database)
      this.#installFunctions(this.#version)
    }
  }

  /**
   * Sets foreign key enforcement between SQLite transactions. Also clears the statement cache, because the setting
   * decides which tables a statement writes through cascades. A cached `StatementAccess` would be stale.
   */
  setForeignKeys(enforcement: "ON" | "OFF"): void {
    this.#prepared.log.clear()
    this.searchState.clear()
    this.control(`PRAGMA foreign_keys = ${enforcement}`)
  }

  /** Runs an internal statement. */
  control(sql: string, ...values: ReadonlyArray<number | string | null>): void {
    runStatement(this.#prepareInternal(sql), ...values)
  }

  #prepareInternal(sql: string): StatementSync {
    const cached = this.#controls.get(sql)
    if (cached !== undefined) return cached
    if (this.#controls.size >= maxPrepared) this.#controls.clear()
    const statement = this.database.prepare(sql)
    this.#controls.set(sql, statement)
    return statement
  }

  /** Whether the schema, the statistics or a full-text option have changed since the last `restorePlans`. */
  get hasChangedPlans(): boolean {
    return this.#hasChangedPlans || this.#hasSetOption
  }

  /**
   * Resets the query planner to the state of a new connection. Otherwise dropped indexes and rolled-back statistics
   * still influence plans, and nodes would return rows and tables in different orders. Call it only between SQLite
   * transactions, because full-text search keeps unflushed data in the schema.
   */
  restorePlans(): void {
    if (!this.hasChangedPlans) return
    // Reloads the schema, the statistics and the virtual tables.
    this.database.exec("PRAGMA writable_schema = RESET")
    // Clear the statement cache, because a cached `StatementAccess` may reflect a trigger that was rolled back.
    this.#forgetSchema()
    this.#logged.endTransaction()
    this.#openedIndexes = new OpenedIndexes()
    this.#hasChangedPlans = this.#hasSetOption = false
  }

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

  /** Like `iterate`, for a query of the content sample. */
  sample(sql: string, ...values: ReadonlyArray<Value>): Iterable<Row> {
    this.#timeAndSeed = new TimeAndSeed(internalRequest)
    return this.#samples.iterate(sql, values)
  }

  /** Commits the SQLite transaction. Returns any error, such as a deferred foreign key violation. */
  commit(): { readonly rejection: Rejection } | undefined {
    try {
      if (this.#contentTables().length > 0) SearchContent.clearCaches(this.#internal)
      // Make a dummy schema change, so that other connections reload the statistics. That change may allocate a page,
      // and page numbers are visible to applications, so this condition must be deterministic.
      if (this.#hasChangedPlans && hasStatistics(this.database)) this.database.exec(changeSchema)
      this.control("COMMIT")
      return undefined
    } catch (error) {
      return { rejection: this.rejectionOf(error) }
    }
  }

  /**
   * Runs an application statement. `isAlone` means that it is not part of a transaction or a batch. Throws on a
   * node-local error.
   */
  run(request: Request, source: "log" | "query", isAlone = false): Outcome {
    const { sql } = request
    if (source === "query") {
      return this.#query(new TimeAndSeed(request), () => this.#start(request, source, true).execute(request, true))
    }
    if (this.#version === 1) return this.#runInVersion1(request)
    // Reject the statement if its transaction was rolled back. Autocommit would store it on this node alone.
    if (!this.database.isTransaction) return rolledBack
    const kind = this.kindOf(sql)
    const outcome = this.#during(
      new TimeAndSeed(request),
      kind === "read" ? "transactionRead" : "log",
      () =>
        this.#checkSearchState(request) ?? this.#logged.run({
          version: this.#version,
          request,
          kind,
          isAlone,
          prepare: (isCached) => this.#start(request, source, isAlone, isCached),
          restart: () => this.#timeAndSeed = new TimeAndSeed(request)
        })
    )
    if (kind === "schema" && "rows" in outcome) {
      this.#openedIndexes.afterSchemaChange(sql)
      if (isDrop(sql) && this.#contentTables().length > 0) SearchContent.clearCaches(this.#internal)
    }
    return this.#version >= 4 && "rejection" in outcome ? { rejection: withoutCursorId(outcome.rejection) } : outcome
  }

  /** Since format version 4, rolls back the transaction if the statement exposes the per-connection state of FTS5. */
  #checkSearchState(request: Request): Outcome | undefined {
    if (this.#version < 4) return undefined
    const denial = this.#asNode(() =>
      this.searchState.denialOf(request, (inspect) => keepingCounters(this.#internal, inspect))
    )
    if (denial === undefined) return undefined
    this.#internal.control("ROLLBACK")
    return { rejection: denied(denial) }
  }

  /** The tables that a row write may change, also through triggers and foreign keys. None if it does not compile. */
  tablesWrittenBy(sql: string): ReadonlySet<string> {
    let tables = this.#prepared.log.get(sql)?.access.tables
    this.#attempt("log", () => {
      tables ??= this.#compile(sql, "change").access.tables
      return { rows: [] }
    })
    return tables ?? new Set()
  }

  #start(request: Request, source: "log" | "query", isAlone: boolean, isCached = true): PreparedStatement {
    const prepared = this.#prepare(request.sql, source, isCached)
    const { altered, named, previousStatementFunction, tables } = prepared.access
    if (isAlone && previousStatementFunction !== undefined) throw new Error(counterDenial(previousStatementFunction))
    for (const table of tables) this.touched.add(table)
    for (const table of named) this.touched.add(table)
    for (const table of altered) this.touched.add(table)
    if (prepared.access.readsInternals) this.internalReads++
    if (prepared.changesPlans && source === "log") this.#hasChangedPlans = true
    if (prepared.kind === "change") {
      this.#hasSetOption ||= setsAutomerge(request)
      const counters = this.schema.nearRowIdLimit(prepared.access.inserted)
      this.#isNearRowIdLimit = () => counters.some((isNear) => isNear || this.reachesRowIdLimit)
    }
    this.#running = prepared
    return prepared
  }

  #runInVersion1(request: Request): Outcome {
    const source = this.kindOf(request.sql) === "read" ? "transactionRead" : "log"
    const outcome = this.#during(new TimeAndSeed(request), source, () => {
      const prepared = this.#start(request, "log", false)
      const execute = () => prepared.execute(request, false)
      return prepared.kind === "change" && prepared.hasColumns ? Format1.returning(this.#internal, execute) : execute()
    })
    // 0.4.0 treats this error as fatal. The statement may have no savepoint, so roll back the whole
    // transaction.
    if ("rejection" in outcome && outcome.rejection === indexedClock) this.control("ROLLBACK")
    return outcome
  }

  /** Runs a query. SQLite rejects a single value above the cap before allocating it. */
  #query(timeAndSeed: TimeAndSeed, work: () => Outcome): Outcome {
    const { limits } = this.database
    limits.length = maxResultBytes
    try {
      return this.#during(timeAndSeed, "query", work)
    } finally {
      limits.length = Number.POSITIVE_INFINITY
    }
  }

  /** Starts a chunked query. Each call of the returned function yields the next chunk. */
  begin(request: Request): () => Chunk {
    const timeAndSeed = new TimeAndSeed(request)
    let rows: Iterator<Row> | undefined
    let isLast = false
    // Connect the virtual tables in advance: a failed chunk cannot be retried, because it has consumed rows.
    this.#connectVirtualTables()
    return () => {
      // Other statements may run between chunks.
      const outcome = this.#query(timeAndSeed, () => {
        rows ??= this.#start(request, "query", true, false).iterate(request)
        const chunk = take(rows)
        isLast = chunk.isLast
        return chunk.outcome
      })
      return { outcome, isLast: isLast || "rejection" in outcome }
    }
  }

  #during(timeAndSeed: TimeAndSeed, source: Source, work: () => Outcome): Outcome {
    this.#timeAndSeed = timeAndSeed
    let outcome = this.#attempt(source, work)
    if (this.#denial === readOnlyDenial) {
      this.#connectVirtualTables()
      outcome = this.#attempt(source, work)
    }
    if ("rows" in outcome) return outcome
    return { rejection: SearchContent.afterFailure(this.#internal, this.#contentTables, outcome.rejection) }
  }

  readonly #contentTables = (): ReadonlyArray<string> => this.#allowsContent ? this.schema.contentTables : []

  /** Opens every virtual table. On first use, an R*Tree table compiles writes, which a query may not do. */
  #connectVirtualTables(): void {
    for (const name of virtualTables(this.database)) {
      this.#attempt("node", () => ({ rows: this.rowsOf(`SELECT 1 FROM ${quote(name)} LIMIT 0`) }))
    }
  }

  #attempt(source: Source, work: () => Outcome): Outcome {
    this.#source = source
    this.#denial = undefined
    try {
      return work()
    } catch (error) {
      return { rejection: this.#staleRank(error) ?? this.rejectionOf(error) }
    } finally {
      this.#source = "node"
      this.#running = undefined
      this.#isNearRowIdLimit = never
      this.#isExplaining = false
    }
  }

  #staleRank(error: unknown): Rejection | undefined {
    const ranked = SearchContent.mayBeStaleRank(error) ? [...this.#running?.access.ranked ?? []] : []
    if (!ranked.some((name) => this.#contentTables().includes(name))) return undefined
    if (this.#source !== "query") {
      this.#hasSetOption = true
      this.#asNode(() => SearchContent.confirmStaleRank(this.database))
    }
    return SearchContent.staleRank
  }

  /** Converts a deterministic error to a `Rejection`. Rethrows node-local errors. */
  rejectionOf(error: unknown): Rejection {
    const changed = this.#running?.access.tables ?? new Set<string>()
    const mayHaveIndexedClock = () =>
      this.#timeAndSeed.hasReadClock && [...changed].some((name) => this.schema.table(name).rowFunctions.length > 0)
    const isNearRowIdLimit = this.#isNearRowIdLimit
    return rejectionOf(error, this.database, { denial: this.#denial, changed, mayHaveIndexedClock, isNearRowIdLimit })
  }

  #prepare(sql: string, source: "log" | "query", isCached: boolean): PreparedStatement {
    const cache = this.#prepared[source]
    const cached = isCached ? cache.get(sql) : undefined
    if (cached !== undefined) return cached
    const version = source === "query" ? 2 : this.#version
    const rules = version === 1 ? Format1 : { kindOf, rejectText }
    const kind = rules.kindOf(sql)
    rules.rejectText(sql, source)
    if (!this.#allowsContent && version >= 2 && createsContentTable(sql)) throw new Error(contentDenial)
    const isExplained = isExplain(sql)
    this.#isExplaining = isExplained && version >= 2
    // Refresh the schema with a dummy query, because `EXPLAIN` does not check for schema changes.
    if (isExplained) this.#internal.control("SELECT 1 FROM sqlite_schema LIMIT 1")
    let made = this.#compile(sql, kind)
    // Compile again, so that `access` is the same on every node. The first compilation may include the writes that an
    // R*Tree table compiles on first use.
    if (version >= 4 && [...made.access.inserted].some((name) => name.endsWith("_rowid"))) {
      made = this.#compile(sql, kind)
    }
    if (!this.#allowsContent && kind === "change") rejectWrite(this.schema.contentTables, made.access.tables)
    if (kind === "schema" || kind === "savepoint" && this.#hasChangedPlans) {
      // Do not cache: the effect of IF EXISTS depends on the schema. Also clear the cache, because triggers determine
      // which tables other statements change. Rolling back to a savepoint can change the schema too.
      this.#forgetSchema()
      return made
    }
    if (isExplained || !isCached) return made
    const length = this.#preparedLength[source] + sql.length
    if (cache.size >= maxPrepared || length > maxPreparedLength) cache.clear()
    this.#preparedLength[source] = cache.size === 0 ? sql.length : length
    cache.set(sql, made)
    return made
  }

  #compile(sql: string, kind: StatementKind): PreparedStatement {
    const access = new StatementAccess(sql)
    if (kind === "schema") access.recordRename()
    this.#compiling = access
    try {
      return new PreparedStatement(this.database.prepare(sql), kind, access)
    } finally {
      this.#compiling = undefined
    }
  }
}
