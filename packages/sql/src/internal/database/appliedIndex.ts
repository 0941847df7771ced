/**
 * How far a database has come in the log, and the last sample of its content. They stand in a table of their own, and
 * change in the same transaction of SQLite as the data.
 */
import { ownTable } from "../determinism/authorizer.ts"
import type { SqliteConnection } from "./sqliteConnection.ts"

export interface Position {
  readonly term: number
  readonly index: number
}

/** A hash of a sample of the content, and the second of the cluster in which it was taken. */
export interface Sampled {
  readonly second: number
  readonly hash: string
}

/** The second to which a time of the cluster belongs. */
export const secondOf = (time: number): number => Math.floor(time / 1000)

export class AppliedIndex {
  readonly #connection: SqliteConnection
  #now: Position
  /** The disk with the log to which the database belongs. */
  #log: number | null
  #sampled: Sampled

  constructor(connection: SqliteConnection) {
    this.#connection = connection
    connection.control(`CREATE TABLE IF NOT EXISTS ${ownTable}
      (id INTEGER PRIMARY KEY, term INTEGER, position INTEGER, log INTEGER, second INTEGER, sample TEXT)`)
    const [row] = connection.rowsOf(`SELECT * FROM ${ownTable} WHERE id = 0`)
    this.#now = { term: Number(row?.["term"] ?? 0), index: Number(row?.["position"] ?? 0) }
    this.#log = typeof row?.["log"] === "number" ? row["log"] : null
    this.#sampled = { second: Number(row?.["second"] ?? 0), hash: String(row?.["sample"] ?? "") }
  }

  get now(): Position {
    return this.#now
  }

  get index(): number {
    return this.#now.index
  }

  get log(): number | null {
    return this.#log
  }

  set log(log: number) {
    this.#log = log
    this.mark()
  }

  get sampled(): Sampled {
    return this.#sampled
  }

  set sampled(sampled: Sampled) {
    this.#sampled = sampled
    this.mark()
  }

  move(position: Position): void {
    this.#now = position
    this.mark()
  }

  /** Writes all of it down. */
  mark(): void {
    const { index, term } = this.#now
    const { hash, second } = this.#sampled
    this.#connection.control(
      `INSERT OR REPLACE INTO ${ownTable} VALUES (0, ?, ?, ?, ?, ?)`,
      term,
      index,
      this.#log,
      second,
      hash
    )
  }
}
