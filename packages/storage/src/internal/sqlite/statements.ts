/** Statements, rows and errors in forms that can be sent from one thread to another. */
import * as Text from "effect-raft/shared/Text"
import type { DatabaseSync, StatementSync } from "node:sqlite"
import { sqliteCodeOf } from "../errorCodes.ts"
import { type Fault, faultsOfPages } from "./databaseFiles.ts"

export type Value = null | number | string | Uint8Array

export type Row = Readonly<Record<string, unknown>>

export type Rows = ReadonlyArray<Row>

export interface Statement {
  readonly sql: string
  readonly values: ReadonlyArray<Value>
  /** Stops after the row with which the `bytes` of all rows but the first exceed this size. */
  readonly maxBytes?: number | undefined
}

/** The reason why a statement failed. */
export interface Refusal extends Fault {
  readonly _tag: "Locked" | "Corrupt" | "Failed"
}

export class Refused extends Error {
  readonly refusal: Refusal
  constructor(refusal: Refusal) {
    super(refusal.detail)
    this.refusal = refusal
  }
}

/** Two of SQLite's error codes. */
const [malformed, noDatabase] = [11, 26]

/** Describes an error of the database at `path`. */
export const refusalOf = (path: string, cause: unknown): Refusal => {
  if (cause instanceof Refused) return cause.refusal
  const isCorrupt = [malformed, noDatabase].includes(sqliteCodeOf(cause))
  const detail = cause instanceof Error ? cause.message : String(cause)
  return { _tag: isCorrupt ? "Corrupt" : "Failed", path, offset: 0, detail }
}

/** Runs statements. Each one is prepared once. */
export class Statements {
  readonly #path: string
  readonly #database: DatabaseSync
  readonly #prepared = new Map<string, StatementSync>()
  #firstFault: Fault | undefined

  constructor(path: string, database: DatabaseSync) {
    this.#path = path
    this.#database = database
  }

  do(sql: string): void {
    this.#prepare(sql).run()
  }

  rowsOf(statements: ReadonlyArray<Statement>): ReadonlyArray<Rows> {
    return statements.map((statement) => this.#rowsOf(statement))
  }

  /** Adds the position of the damage to an error of a malformed database. Finding it reads the whole database, once. */
  located(cause: unknown): unknown {
    if (sqliteCodeOf(cause) !== malformed) return cause
    this.#firstFault ??= faultsOfPages(this.#database, this.#path, 1)[0]
    return this.#firstFault === undefined ? cause : new Refused({ _tag: "Corrupt", ...this.#firstFault })
  }

  #prepare(sql: string): StatementSync {
    const there = this.#prepared.get(sql)
    if (there !== undefined) return there
    const statement = this.#database.prepare(sql)
    this.#prepared.set(sql, statement)
    return statement
  }

  #rowsOf({ maxBytes, sql, values }: Statement): Rows {
    const statement = this.#prepare(sql)
    if (maxBytes === undefined) return statement.all(...values)
    const rows: Array<Row> = []
    let size = 0
    for (const row of statement.iterate(...values)) {
      rows.push(row)
      if (rows.length > 1 && Text.isBytes(row["bytes"])) size += row["bytes"].length
      if (size > maxBytes) break
    }
    return rows
  }
}
