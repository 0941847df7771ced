/**
 * Hashes the rows that one command writes, at a cost that grows only with their number.
 *
 * The triggers that capture the rows exist only during row writes, so they neither hinder a schema change nor show in a
 * query. They can change the order in which an `UPDATE` visits rows, so every result of a transaction needs validation.
 */
import { tokensOf } from "../../statements/parsing/scanner.ts"
import { kindOf } from "../../statements/parsing/statementKind.ts"
import type { Outcome } from "../../statements/protocol/statement.ts"
import type { SqliteConnection } from "../connection/sqliteConnection.ts"
import { isTableFromQuery } from "../semantics/dateExpressions.ts"
import { tablesOf } from "./contentSample.ts"
import type { RowHash } from "./rowHash.ts"

/** Whether the SQL is `CREATE TABLE … AS`, the only schema change that stores computed rows. */
export const storesQuery = (sql: string): boolean => kindOf(sql) === "schema" && isTableFromQuery(tokensOf(sql))

export class WrittenRows {
  readonly #connection: SqliteConnection
  readonly #rows: RowHash
  readonly #hashes: Array<string> = []
  /** The capture in progress, which consecutive row writes share. */
  #open: { readonly tables: ReadonlySet<string>; readonly finish: () => string } | undefined

  constructor(connection: SqliteConnection, rows: RowHash) {
    this.#connection = connection
    this.#rows = rows
  }

  /** Runs the command's next statement. */
  during(sql: string, run: () => Outcome): Outcome {
    if (kindOf(sql) === "change") this.#cover(this.#connection.tablesWrittenBy(sql))
    else this.pause()
    if (!storesQuery(sql)) return run()
    const existing = new Set(this.#connection.rowsOf(tablesOf).map(({ name }) => name))
    const outcome = run()
    this.#hashes.push(this.#rows.ofTables(this.#connection.rowsOf(tablesOf).filter(({ name }) => !existing.has(name))))
    return outcome
  }

  #cover(written: ReadonlySet<string>): void {
    const tables = new Set([...this.#open?.tables ?? [], ...written])
    if (tables.size === this.#open?.tables.size || !this.#connection.database.isTransaction) return
    this.pause()
    const captured = this.#connection.rowsOf(tablesOf).filter(({ name }) => tables.has(String(name)))
    this.#open = { tables, finish: this.#rows.capture(captured) }
  }

  /** Removes the triggers. Must precede a rollback to a savepoint. */
  pause(): void {
    if (this.#open !== undefined) this.#hashes.push(this.#open.finish())
    this.#open = undefined
  }

  /** Ends the command. The hash is a sum, so it does not depend on where captures began and ended. */
  finish(): string {
    this.pause()
    return BigInt.asUintN(64, this.#hashes.reduce((sum, each) => sum + BigInt(`0x${each}`), 0n)).toString(16)
  }
}
