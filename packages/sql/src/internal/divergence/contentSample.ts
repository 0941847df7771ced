/**
 * A sample of the content of a database, to compare it with those of the other nodes.
 *
 * Each node takes one sample for each second of the cluster, between two commands. It reads the last rows of some
 * tables, and a window of rows that the number of the second picks. So a sample costs the same however large the
 * database is. It also shows what another program has written into these rows.
 */
import { hash } from "node:crypto"
import { quote } from "../database/catalog.ts"
import { sizeOf } from "../database/rowChunks.ts"
import type { SqliteConnection } from "../database/sqliteConnection.ts"
import { digest } from "../protocol/resultDigest.ts"
import type { Outcome, Row, Value } from "../protocol/statement.ts"
import { firstRows } from "./keyScan.ts"

/** How many tables are read, and how many rows of each: at an end, and in the window. */
const [mostTables, atEnd, inWindow] = [8, 16, 64] as const

/** A read stops once its rows have this many bytes. */
const mostBytes = 256 * 1024

/** Hashes its arguments to a number from 0 up to 1. */
const draw = (...texts: ReadonlyArray<string | number>): number =>
  hash("sha256", texts.join(" "), "buffer").readUInt32LE() / 2 ** 32

/** Leaves out SQLite's own tables and virtual ones. Their content may differ between versions of SQLite. */
const tablesOf = `SELECT name, wr FROM pragma_table_list
  WHERE schema = 'main' AND type = 'table' AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' AND name <> 'effect_raft'
  ORDER BY name`

export class ContentSample {
  readonly #connection: SqliteConnection

  constructor(connection: SqliteConnection) {
    this.#connection = connection
  }

  /** A hash of what the sample of this second finds. */
  take(second: number): string {
    const tables = this.#connection.rowsOf(tablesOf)
    const first = Math.floor(draw(second) * tables.length)
    const chosen = [...tables.slice(first), ...tables.slice(0, first)].slice(0, mostTables)
    const found = chosen.map(({ name, wr }) => {
      const table = String(name)
      return `${table} ${wr === 1 ? this.#ofKeys(table) : this.#ofRows(table, second)}`
    })
    return hash("sha256", [tables.length, ...found].join("\n"), "base64url").slice(0, 22)
  }

  #ofRows(name: string, second: number): string {
    const table = quote(name)
    const ask = (sql: string) => this.#collect(() => this.#connection.iterate(sql))
    // SQLite reads the whole table for `SELECT min(rowid), max(rowid)`.
    const ends = ask(`SELECT (SELECT min(rowid) FROM ${table}), (SELECT max(rowid) FROM ${table})`)
    const [first = 0, last = 0] = "rows" in ends ? Object.values<Value>(ends.rows[0] ?? []).map(Number) : []
    const start = Math.floor(first + draw(second, name) * Math.max(0, last - first + 1 - inWindow))
    return digest(ask(`SELECT rowid, * FROM ${table} ORDER BY rowid DESC LIMIT ${atEnd}`))
      + digest(ask(`SELECT rowid, * FROM ${table} WHERE rowid >= ${start} ORDER BY rowid LIMIT ${inWindow}`))
  }

  /** A table without rowids has no numbers to pick from. So its ends are read. */
  #ofKeys(name: string): string {
    const end = (direction: "ASC" | "DESC") => this.#collect(() => firstRows(this.#connection, name, direction, atEnd))
    return digest(end("ASC")) + digest(end("DESC"))
  }

  #collect(read: () => Iterable<Row>): Outcome {
    const rows: Array<Row> = []
    let bytes = 0
    try {
      for (const row of read()) {
        rows.push(row)
        bytes += sizeOf(row)
        if (bytes > mostBytes) break
      }
    } catch (error) {
      // SQLite may fail to compute a generated column. Then the sample has the error instead of the rows.
      return { refusal: this.#connection.refusalOf(error) }
    }
    return { rows }
  }
}
