/**
 * A read-only connection in the node's own process. It runs the queries that `admission.ts` accepts. After any error,
 * the caller falls back to a reader process.
 */
import { DatabaseSync, type StatementSync } from "node:sqlite"
import { keysOf } from "../../statements/protocol/numberedKeys.ts"
import type { Request, ResultSet, Row } from "../../statements/protocol/statement.ts"
import { recordOf } from "../compiled/rowChunks.ts"
import { valuesOf } from "../semantics/preparedStatement.ts"
import { maxRowBytes } from "./admission.ts"

/**
 * The maximum size of a result row. Each column gets an equal share, because a query may select one large value many
 * times.
 */
const maxResultRowBytes = 128 * 1024

interface Prepared {
  readonly database: DatabaseSync
  readonly statement: StatementSync
  readonly names: ReadonlyArray<string>
}

const overdue = new Error("the query did not finish before its deadline")

export class InlineConnection {
  readonly #file: string
  readonly #now: () => number
  #database: DatabaseSync | undefined
  readonly #prepared = new Map<string, Prepared>()

  /** `now` is a monotonic time in milliseconds. */
  constructor(file: string, now: () => number) {
    this.#file = file
    this.#now = now
  }

  get isOpen(): boolean {
    return this.#database !== undefined
  }

  /** Returns undefined after any error, or if rows remain at the deadline. A reader process then runs the query. */
  run({ bigints, form, params, sql }: Request, deadline: number): ResultSet | undefined {
    let iterator: Iterator<Row> | undefined
    try {
      const { database, names, statement } = this.#prepared.get(sql) ?? this.#prepare(sql)
      // Limit the size of values and parameters, so that SQLite rejects a large value before copying it.
      database.limits.length = Math.min(maxRowBytes, Math.floor(maxResultRowBytes / names.length))
      statement.setReadBigInts(bigints)
      iterator = statement.iterate(...params)
      const keys = keysOf(names, form)
      const rows: Array<Row> = []
      for (let next = iterator.next(); next.done !== true; next = iterator.next()) {
        if (rows.length > 0 && this.#now() > deadline) throw overdue
        const values = valuesOf(next.value)
        rows.push(form === "values" ? values : recordOf(keys, values))
      }
      return { rows }
    } catch {
      // End the read transaction. If it stayed open, later queries would be stale.
      iterator?.return?.()
      return undefined
    }
  }

  #prepare(sql: string): Prepared {
    // There is no busy timeout, so the connection never waits for a lock.
    const database = this.#database ??= new DatabaseSync(this.#file, { readOnly: true })
    database.limits.length = Number.POSITIVE_INFINITY
    // Loads a changed schema, which determines the column names.
    database.exec("SELECT 1 FROM sqlite_schema LIMIT 1")
    const statement = database.prepare(sql)
    statement.setReturnArrays(true)
    const prepared = { database, statement, names: statement.columns().map(({ name }) => name) }
    this.#prepared.set(sql, prepared)
    return prepared
  }

  forget(): void {
    this.#prepared.clear()
  }

  /** The next query opens the file again. */
  close(): void {
    this.forget()
    this.#database?.close()
    this.#database = undefined
  }
}
