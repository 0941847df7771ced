/**
 * The database's applied index and latest content sample. Both are stored in an internal table and updated in the same
 * SQLite transaction as the data.
 */
import { ownTable } from "../determinism/authorizer.ts"
import type { SqliteConnection } from "./sqliteConnection.ts"

export interface Position {
  readonly term: number
  readonly index: number
}

/** A sampled content hash, and the second of cluster time in which it was taken. */
export interface Sampled {
  readonly second: number
  readonly hash: string
}

/** Converts cluster time in milliseconds to whole seconds. */
export const secondOf = (time: number): number => Math.floor(time / 1000)

export class AppliedIndex {
  readonly #connection: SqliteConnection
  #now: Position
  /** The disk ID of the log that the database is bound to. */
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
    this.persist()
  }

  get sampled(): Sampled {
    return this.#sampled
  }

  set sampled(sampled: Sampled) {
    this.#sampled = sampled
    this.persist()
  }

  move(position: Position): void {
    this.#now = position
    this.persist()
  }

  /** Writes all fields to the internal table. */
  persist(): void {
    const { index, term } = this.#now
    const { hash, second } = this.#sampled
    this.#connection.control(
      `INSERT OR REPLACE INTO ${ownTable} (id, term, position, log, second, sample) VALUES (0, ?, ?, ?, ?, ?)`,
      term,
      index,
      this.#log,
      second,
      hash
    )
  }
}
