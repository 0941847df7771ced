/**
 * A sample of the content of a database, to compare it with those of the other nodes.
 *
 * Once in a second of the cluster, between two commands, each node reads some rows of some tables: the newest ones, and
 * others that the number of the second picks. So it costs the same however large the database is, and finds also what
 * another program has written. The next samples have other rows.
 */
import { hash } from "node:crypto"
import { digest } from "../commands/digest.ts"
import type { Outcome, Row, Value } from "../commands/Statement.ts"
import { quote } from "./catalog.ts"
import type { Connection } from "./Connection.ts"
import { firstRows } from "./keyOrder.ts"
import { sizeOf } from "./pieces.ts"

/** How many tables are read, and how many rows of each: from the end, and from somewhere. */
const [mostTables, newest, others] = [8, 16, 64] as const

/** No more rows of a table are read once they have this many bytes. */
const mostBytes = 256 * 1024

/** A number from 0 up to 1 that follows from the texts. */
const draw = (...texts: ReadonlyArray<string | number>): number =>
  hash("sha256", texts.join(" "), "buffer").readUInt32LE() / 2 ** 32

/** The tables of the program. Versions of SQLite may write their own ones differently, as for full-text search. */
const tablesOf = `SELECT name, wr FROM pragma_table_list
  WHERE schema = 'main' AND type = 'table' AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' AND name <> 'effect_raft'
  ORDER BY name`

export class Sample {
  readonly #connection: Connection

  constructor(connection: Connection) {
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
    // Asked for both in one `SELECT`, SQLite reads the whole table.
    const ends = ask(`SELECT (SELECT min(rowid) FROM ${table}), (SELECT max(rowid) FROM ${table})`)
    const [first = 0, last = 0] = "rows" in ends ? Object.values<Value>(ends.rows[0] ?? []).map(Number) : []
    const start = Math.floor(first + draw(second, name) * Math.max(0, last - first + 1 - others))
    return digest(ask(`SELECT rowid, * FROM ${table} ORDER BY rowid DESC LIMIT ${newest}`))
      + digest(ask(`SELECT rowid, * FROM ${table} WHERE rowid >= ${start} ORDER BY rowid LIMIT ${others}`))
  }

  /** A table without rowids has no numbers to pick from. So its ends are read. */
  #ofKeys(name: string): string {
    const end = (direction: "ASC" | "DESC") => this.#collect(() => firstRows(this.#connection, name, direction, newest))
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
      // A column may be computed from others, and fail.
      return { refusal: this.#connection.refusalOf(error) }
    }
    return { rows }
  }
}
