/** A connection to SQLite that runs the statements of programs, with the same answers on every node. */
import { constants, type DatabaseSync, type StatementSync } from "node:sqlite"
import { changesNothing, isAskedByModule, obstacleOf, ownTable, type Sender } from "../determinism/authorizer.ts"
import { refusalOf } from "../determinism/errorClassification.ts"
import { install } from "../determinism/sqlFunctions.ts"
import { TimeAndSeed } from "../determinism/timeAndSeed.ts"
import { kindOf } from "../parsing/statementKind.ts"
import { keepsTime } from "../parsing/timeDependentSchema.ts"
import { isEmpty, piecesOf } from "../parsing/tokenizer.ts"
import type { Answer, Outcome, Refusal, Request, Row, Value } from "../protocol/statement.ts"
import { definitions, hasStatistics, isBareIndex, quote, virtualTables } from "./catalog.ts"
import { type Piece, take } from "./rowChunks.ts"

interface Prepared {
  readonly statement: StatementSync
  readonly hasColumns: boolean
  /** The tables that the statement may change, also by triggers and foreign keys. */
  readonly tables: ReadonlySet<string>
  /** Whether it may change the schema or the statistics, by which SQLite plans. */
  readonly changesPlans: boolean
}

/** The time and the seed of statements that no program has sent. */
const never = { at: 0, seed: "" }

/** How many statements are kept compiled, for each sender. */
const mostPrepared = 500

const changing = new Set([constants.SQLITE_INSERT, constants.SQLITE_UPDATE, constants.SQLITE_DELETE])

/** What `EXPLAIN` shows contains the version of the schema, and how often the connection has read it. */
const explainsNode = "EXPLAIN answers differently on each node: use EXPLAIN QUERY PLAN, or ask outside of a transaction"

/** Changes the version of the schema, and nothing else. */
const changeSchema = `CREATE VIEW ${ownTable}_version AS SELECT 1; DROP VIEW ${ownTable}_version`

/** Marks the beginning of a statement that returns what it has changed. */
const mark = "effect_raft_statement"

export class SqliteConnection {
  readonly database: DatabaseSync
  #moment = new TimeAndSeed(never)
  readonly #prepared = { log: new Map<string, Prepared>(), query: new Map<string, Prepared>() }
  readonly #controls = new Map<string, StatementSync>()
  #sender: Sender = "node"
  #obstacle: string | undefined
  /** The statement that runs. What SQLite compiles meanwhile is mostly a statement of one of its modules. */
  #running: Prepared | undefined
  #tables = new Set<string>()
  #writesStatistics = false
  #hasChangedPlans = false
  /** The tables that statements have changed. */
  touched = new Set<string>()

  constructor(database: DatabaseSync) {
    this.database = database
    // So programs cannot write into the tables behind a virtual one. Node has this since 24.12.
    if ("enableDefensive" in database) database.enableDefensive(true)
    install(database, () => this.#moment)
    database.setAuthorizer((action, first, second) => {
      if (this.#running !== undefined && isAskedByModule(action, first)) return constants.SQLITE_OK
      const obstacle = obstacleOf(this.#sender, action, first, second)
      if (obstacle !== undefined) {
        this.#obstacle = obstacle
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

  /** Runs a statement of this package. */
  control(sql: string, ...values: ReadonlyArray<number | string | null>): void {
    this.#own(sql).run(...values)
  }

  #own(sql: string): StatementSync {
    const statement = this.#controls.get(sql) ?? this.database.prepare(sql)
    this.#controls.set(sql, statement)
    return statement
  }

  /** Whether a statement has changed the schema or the statistics since `restorePlans`. */
  get hasChangedPlans(): boolean {
    return this.#hasChangedPlans
  }

  /**
   * Makes SQLite plan by what the database contains, as a connection does that has just opened it. Otherwise it also
   * plans by indexes that were dropped and by statistics that were rolled back, and nodes would find rows and tables in
   * another order. Call it between two transactions of SQLite: full-text search keeps in the schema what it has not
   * written yet.
   */
  restorePlans(): void {
    if (!this.#hasChangedPlans) return
    // This reads the schema again, and the statistics with it.
    this.database.exec("PRAGMA writable_schema = RESET")
    // A trigger that was rolled back no longer says what a statement changes.
    this.#prepared.log.clear()
    this.#hasChangedPlans = false
  }

  /** Reads rows for this package. */
  rowsOf(sql: string): ReadonlyArray<Readonly<Record<string, Value>>> {
    return this.database.prepare(sql).all()
  }

  /** Reads rows one by one, with whole numbers of all sizes, and at the same time of day on all nodes. */
  iterate(sql: string, ...values: ReadonlyArray<Value>): Iterable<Readonly<Record<string, Value>>> {
    this.#moment = new TimeAndSeed(never)
    const statement = this.database.prepare(sql)
    statement.setReadBigInts(true)
    return statement.iterate(...values)
  }

  /** Ends SQLite's transaction. Returns why it cannot, which some foreign keys show only then. */
  commit(): { readonly refusal: Refusal } | undefined {
    try {
      // Other connections read the statistics again when the schema has changed. Such a change may take a page, and
      // programs can see the numbers of pages. So all nodes must decide alike.
      if (this.#hasChangedPlans && hasStatistics(this.database)) this.database.exec(changeSchema)
      this.control("COMMIT")
      return undefined
    } catch (error) {
      return { refusal: this.refusalOf(error) }
    }
  }

  /** Runs a statement of a program. Throws an error that only this machine has. */
  run(request: Request, sender: "log" | "query"): Outcome {
    const asked = sender === "log" && kindOf(request.sql) === "read" ? "question" : sender
    return this.#during(new TimeAndSeed(request), asked, () => {
      const prepared = this.#prepare(request.sql, sender)
      for (const table of prepared.tables) this.touched.add(table)
      if (prepared.changesPlans) this.#hasChangedPlans = true
      this.#running = prepared
      return this.#execute(prepared, request)
    })
  }

  /** Begins a query whose rows come in pieces: each call of the function returns the next one. */
  begin(request: Request): () => Piece {
    const moment = new TimeAndSeed(request)
    let rows: Iterator<Row> | undefined
    let isLast = false
    return () => {
      // Other statements may run between two pieces.
      const outcome = this.#during(moment, "query", () => {
        rows ??= this.#iterate(request)
        const piece = take(rows)
        isLast = piece.isLast
        return piece.outcome
      })
      return { outcome, isLast: isLast || "refusal" in outcome }
    }
  }

  #during(moment: TimeAndSeed, sender: Sender, work: () => Outcome): Outcome {
    this.#moment = moment
    const outcome = this.#attempt(sender, work)
    if (this.#obstacle !== changesNothing) return outcome
    // When SQLite first uses a table of R*Tree, it compiles statements that write. A query may not do that. So the node
    // uses each table, and tries again.
    for (const name of virtualTables(this.database)) {
      this.#attempt("node", () => ({ rows: this.rowsOf(`SELECT 1 FROM ${quote(name)} LIMIT 0`) }))
    }
    return this.#attempt(sender, work)
  }

  #attempt(sender: Sender, work: () => Outcome): Outcome {
    this.#sender = sender
    this.#obstacle = undefined
    try {
      return work()
    } catch (error) {
      return { refusal: this.refusalOf(error) }
    } finally {
      this.#sender = "node"
      this.#running = undefined
    }
  }

  #iterate({ bigints, form, params, sql }: Request): Iterator<Row> {
    const statement = this.database.prepare(sql)
    statement.setReadBigInts(bigints)
    statement.setReturnArrays(form === "values")
    return statement.iterate(...params)
  }

  /** Describes an error that every node gets. Throws the others. */
  refusalOf(error: unknown): Refusal {
    return refusalOf(error, this.database, { obstacle: this.#obstacle, changed: this.#running?.tables ?? new Set() })
  }

  #prepare(sql: string, sender: "log" | "query"): Prepared {
    const cache = this.#prepared[sender]
    const known = cache.get(sql)
    if (known !== undefined) return known
    const kind = kindOf(sql)
    const isSchema = kind === "schema"
    if (isSchema && keepsTime(sql)) {
      throw new Error("an index, a generated column or a CHECK may not depend on the time of a statement")
    }
    // Some versions of Node compile this to a statement that fails like one of a closed database.
    if (isSchema && isEmpty(sql)) throw new Error("the text has no statement")
    const pieces = piecesOf(sql)
    const isExplained = pieces.next().value === "explain"
    if (isExplained) {
      if (sender === "log" && pieces.next().value !== "query") throw new Error(explainsNode)
      // SQLite looks whether the schema has changed when it runs a statement, but not when it explains one.
      this.control("SELECT 1 FROM sqlite_schema LIMIT 1")
    }
    this.#tables = new Set()
    this.#writesStatistics = false
    const statement = this.database.prepare(sql)
    // A copy, because SQLite compiles other statements later.
    const tables = new Set(this.#tables)
    if (kind === "change") this.#refuseBareIndexes(tables)
    const hasColumns = statement.columns().length > 0
    const made = { statement, hasColumns, tables, changesPlans: isSchema || this.#writesStatistics }
    if (isSchema || kind === "savepoint" && this.#hasChangedPlans) {
      // What IF EXISTS does depends on the schema, so SQLite compiles it each time. The schema also has the triggers,
      // which say what other statements change. To go back to a savepoint may change it, too.
      cache.clear()
      return made
    }
    if (isExplained) return made
    if (cache.size >= mostPrepared) cache.clear()
    cache.set(sql, made)
    return made
  }

  /**
   * A table of FTS5 with the option `content` does not store the texts of its index, so a program can make that index
   * wrong. Which statement fails after that depends on what the connection has read before.
   */
  #refuseBareIndexes(tables: ReadonlySet<string>): void {
    for (const { name, sql } of this.#own(definitions).all()) {
      if (!tables.has(String(name)) || !isBareIndex(String(sql))) continue
      throw new Error(`${name} could differ between nodes: make this table of FTS5 without the option content`)
    }
  }

  #execute({ hasColumns, statement }: Prepared, { bigints, form, params, sql }: Request): Answer {
    statement.setReadBigInts(bigints)
    statement.setReturnArrays(form === "values")
    const kind = kindOf(sql)
    if (hasColumns) {
      const read = () => statement.all(...params)
      return { rows: kind === "change" ? this.#returning(read) : read() }
    }
    const { changes, lastInsertRowid } = statement.run(...params)
    if (form !== "raw") return { rows: [] }
    // After a statement that changes no rows, SQLite still tells the number of the one before.
    return { rows: [], written: { changes: kind === "change" ? changes : 0, lastInsertRowid } }
  }

  /**
   * Runs a statement that changes rows and returns them. If a number is too large for JavaScript, the program
   * gets an error, and this takes the change back.
   */
  #returning<A>(run: () => A): A {
    const { database } = this
    const sender = this.#sender
    const control = (sql: string) => {
      this.#sender = "node"
      this.control(sql)
      this.#sender = sender
    }
    control(`SAVEPOINT ${mark}`)
    try {
      const rows = run()
      if (database.isTransaction) control(`RELEASE ${mark}`)
      return rows
    } catch (error) {
      if (database.isTransaction) {
        if (!(error instanceof Error && "errcode" in error)) control(`ROLLBACK TO ${mark}`)
        control(`RELEASE ${mark}`)
      }
      throw error
    }
  }
}
