/** What a statement accesses, as SQLite reports it to the authorizer while compiling the statement. */
import { constants } from "node:sqlite"
import { textOf, tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import { type Action, ownTable } from "../determinism/authorizer.ts"
import { withoutDefaults } from "./defaultCalls.ts"

const { SQLITE_DELETE, SQLITE_INSERT, SQLITE_UPDATE } = constants

const internalTable = new RegExp(`^(?:${ownTable}|sqlite_(?:master|schema)$)`, "i")

export class StatementAccess {
  /** The tables that the statement may change, including through triggers and foreign keys. */
  readonly tables = new Set<string>()
  /** The tables in which the statement may insert rows (`inserted`), or insert or update rows (`filled`). */
  readonly inserted = new Set<string>()
  readonly filled = new Set<string>()
  readonly deleted = new Set<string>()
  /** The columns that it may update, as `table.column` with the column in lower case. */
  readonly updated = new Set<string>()
  /** SQLite's own tables that it may change, such as `sqlite_sequence`. `tables` omits them. */
  readonly systemTables = new Set<string>()
  /** The triggers that it may fire, and the views that it uses. Temporary triggers in this set differ between nodes. */
  readonly triggers = new Set<string>()
  readonly created = new Set<string>()
  readonly altered = new Set<string>()
  /** The names that it gives to tables and views, by creating or renaming them. */
  readonly named = new Set<string>()
  /** The functions that it calls, including those of its triggers and views. */
  readonly functions = new Set<string>()
  /** `last_insert_rowid` or `changes`, if the statement calls it outside a trigger, view or CTE. */
  previousStatementFunction: string | undefined
  /** Whether it updates or deletes rows, or has a trigger that writes. */
  hasOtherWrites = false
  writesStatistics = false
  /** Whether it reads the commit table, or the page numbers in the schema table, also through a view or a trigger. */
  readsInternals = false
  /** The tables whose `rank` column it reads. */
  readonly ranked = new Set<string>()
  readonly #sql: string
  #ownText: string | undefined

  constructor(sql: string) {
    this.#sql = sql
  }

  /** The SQL in lower case, without its defaults. It is scanned once, because SQLite reports every call in it. */
  get ownText(): string {
    return this.#ownText ??= withoutDefaults(this.#sql).toLowerCase()
  }

  record({ action, first, second, trigger }: Action): void {
    const name = first ?? ""
    if (trigger !== null) this.triggers.add(trigger)
    switch (action) {
      case SQLITE_INSERT:
      case SQLITE_UPDATE:
      case SQLITE_DELETE:
        this.hasOtherWrites ||= action !== SQLITE_INSERT || trigger !== null
        if (action === SQLITE_DELETE) this.deleted.add(name)
        if (action === SQLITE_UPDATE) this.updated.add(`${name}.${second?.toLowerCase()}`)
        return this.#recordWrite(action, name)
      case constants.SQLITE_READ:
        if (second === "rank") this.ranked.add(name)
        this.readsInternals ||= internalTable.test(name)
        return
      case constants.SQLITE_ANALYZE:
        this.writesStatistics = true
        this.readsInternals ||= internalTable.test(name)
        return
      case constants.SQLITE_CREATE_TABLE:
        if (!name.startsWith("sqlite_")) this.named.add(name)
        return void this.created.add(name)
      case constants.SQLITE_CREATE_VIEW:
      case constants.SQLITE_CREATE_VTABLE:
        return void this.named.add(name)
      case constants.SQLITE_ALTER_TABLE:
        return void this.altered.add(second ?? "")
      case constants.SQLITE_FUNCTION:
        this.functions.add(second ?? "")
        if (trigger === null && (second === "last_insert_rowid" || second === "changes")) {
          this.previousStatementFunction = second
        }
    }
  }

  /** Records the new name in `ALTER TABLE ... RENAME TO`, which SQLite does not report. */
  recordRename(): void {
    const sql = this.#sql
    const tokens = tokensOf(sql)
    const name = tokens.find((_, at) => tokens[at - 2]?.word === "rename" && tokens[at - 1]?.word === "to")
    if (name !== undefined) this.named.add(unquoted({ ...name, word: textOf(sql, [name]) }))
  }

  #recordWrite(action: number, table: string): void {
    if (table.startsWith("sqlite_stat")) this.writesStatistics = true
    if (table.startsWith("sqlite_")) return void this.systemTables.add(table)
    this.tables.add(table)
    if (action !== SQLITE_DELETE) this.filled.add(table)
    if (action === SQLITE_INSERT) this.inserted.add(table)
  }
}
