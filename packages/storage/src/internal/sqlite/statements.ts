/** Statements, rows and errors in a form that can be passed between threads. */
import * as Realms from "effect-raft/shared/Realms"
import * as Text from "effect-raft/shared/Text"
import type { DatabaseSync, StatementSync } from "node:sqlite"
import { sqliteCodeOf } from "../errorCodes.ts"
import { type Corruption, findCorruptPages } from "./databaseFiles.ts"

export type Value = null | number | string | Uint8Array

export type Row = Readonly<Record<string, unknown>>

export type Rows = ReadonlyArray<Row>

export interface Statement {
  readonly sql: string
  readonly values: ReadonlyArray<Value>
  /** Reading stops once the total size of the `bytes` column exceeds this limit. The first row does not count. */
  readonly maxBytes?: number | undefined
}

export interface Failure extends Corruption {
  readonly _tag: "Locked" | "Corrupt" | "Failed"
}

export class FailureError extends Error {
  readonly failure: Failure
  constructor(failure: Failure) {
    super(failure.detail)
    this.failure = failure
  }
}

/** `SQLITE_CORRUPT`. */
const malformed = 11

/** `SQLITE_NOTADB`. */
const noDatabase = 26

export const failureOf = (path: string, cause: unknown): Failure => {
  if (cause instanceof FailureError) return cause.failure
  const isCorrupt = [malformed, noDatabase].includes(sqliteCodeOf(cause))
  const detail = Realms.messageOf(cause)
  return { _tag: isCorrupt ? "Corrupt" : "Failed", path, offset: 0, detail }
}

/** Runs statements, with a cache of prepared statements. */
export class Statements {
  readonly #path: string
  readonly #database: DatabaseSync
  readonly #prepared = new Map<string, StatementSync>()
  #firstCorruption: Corruption | undefined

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

  /**
   * Adds the offset of the corruption to a SQLITE_CORRUPT error. The first call reads the whole database to find it.
   */
  located(cause: unknown): unknown {
    if (sqliteCodeOf(cause) !== malformed) return cause
    this.#firstCorruption ??= findCorruptPages(this.#database, this.#path, 1)[0]
    return this.#firstCorruption === undefined ? cause : new FailureError({ _tag: "Corrupt", ...this.#firstCorruption })
  }

  #prepare(sql: string): StatementSync {
    return this.#prepared.getOrInsertComputed(sql, () => this.#database.prepare(sql))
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
