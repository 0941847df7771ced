/**
 * Hashes rows exactly: all rows of the database, a key range, or the rows that one command writes.
 *
 * Rows in no key order are summed, so that it does not matter in which order a SQLite version visits them. Written rows
 * are collected by temporary triggers, because SQLite's session extension ignores tables without a primary key.
 */
import * as Text from "effect-raft/shared/Text"
import { hash } from "node:crypto"
import { quote } from "../../statements/parsing/scanner.ts"
import type { ControlFields, Value } from "../../statements/protocol/statement.ts"
import { written } from "../../statements/protocol/valueCodec.ts"
import type { SqliteConnection } from "../connection/sqliteConnection.ts"
import { rowHasher } from "../determinism/authorizer.ts"
import { isDeterministic } from "../determinism/errorClassification.ts"
import { storedColumns, tablesOf } from "./contentSample.ts"
import { cursorColumns, type KeyColumn, keyOf, queriesAfter, rowIdName } from "./keyRange.ts"
import { rowText, textOf } from "./rowText.ts"

/** The SQL function that adds its arguments to the sum. To applications it returns NULL, so it reveals nothing. */
const add = rowHasher

/**
 * The maximum columns per call of `add`. Each column takes two arguments, and some SQLite versions allow only 127
 * arguments.
 */
const maxColumns = 60

const chunksOf = <A>(columns: ReadonlyArray<A>): ReadonlyArray<ReadonlyArray<A>> =>
  Array.from(
    { length: Math.ceil(columns.length / maxColumns) },
    (_, at) => columns.slice(at * maxColumns, (at + 1) * maxColumns)
  )

/** The text of a range is replaced by its hash whenever it exceeds this length. */
const maxTextLength = 64 * 1024

/**
 * Selects the shadow tables that hold the rows of full-text tables. Full-text indexes are left out, because they may
 * differ between SQLite versions.
 */
const contentTables = `SELECT name, wr FROM temp.pragma_table_list
  WHERE schema = 'main' AND type = 'shadow' AND name GLOB '*_content'`

/** Selects the R*Tree tables. Each has a shadow table whose name ends in `_rowid`. */
const treeTables = `SELECT substr(name, 1, length(name) - 6) AS name, wr, name AS shadow FROM temp.pragma_table_list
  WHERE schema = 'main' AND type = 'shadow' AND name GLOB '*_rowid'`

/** The temporary table that stores the arguments for later calls of `add`. There is one table per argument count. */
const bufferOf = (width: number): string => `${add}_rows_${width}`

const bufferColumns = (width: number): string => Array.from({ length: width }, (_, at) => `c${at}`).join()

const events = [["INSERT", "new."], ["UPDATE", "new."], ["DELETE", "old."]] as const

export type Table = Readonly<Record<string, Value>>

/** Converts an empty blob to NULL, as some Node versions do. The column's type is hashed separately. */
const normalized = (value: Value): Value => Text.isBytes(value) && value.length === 0 ? null : value

/** The fixed cost of a call of `add`, as the number of bytes that take as long to hash. */
const callBytes = 256

/** The tables that a comparison of all rows covers. */
const comparedTables = (connection: SqliteConnection): ReadonlyArray<Table> =>
  [tablesOf, contentTables, ...connection.version < 4 ? [] : [treeTables]].flatMap((sql) => connection.rowsOf(sql))

export interface Contents {
  /** The size of the pages in use. */
  readonly bytes: number
  /** Sorted by name. `id` includes the root page, so it changes when a migration replaces the table with a copy. */
  readonly tables: ReadonlyArray<{ readonly name: string; readonly id: string }>
}

export const contentsOf = (connection: SqliteConnection): Contents => {
  const pragma = (name: string) => Number(connection.rowsOf(`PRAGMA main.${name}`)[0]?.[name])
  const schema = connection.rowsOf("SELECT name, rootpage FROM sqlite_schema WHERE type = 'table'")
  const roots = new Map(schema.map(({ name, rootpage }) => [name, rootpage]))
  return {
    bytes: (pragma("page_count") - pragma("freelist_count")) * pragma("page_size"),
    tables: comparedTables(connection).map(({ name, shadow }) => ({
      name: String(name),
      id: `${roots.get(shadow ?? name)} ${name}`
    })).sort((one, other) => one.name < other.name ? -1 : 1)
  }
}

/**
 * Ignores the error of a malformed R*Tree. An import can put such a table on every member, and throwing would then stop
 * them all.
 */
const unlessMalformed = <A>({ shadow }: Table, read: () => A): A | undefined => {
  try {
    return read()
  } catch (error) {
    if (shadow === undefined || !isDeterministic(error)) throw error
    return undefined
  }
}

export class RowHash {
  readonly #connection: SqliteConnection
  #sum = 0n
  /** The bytes hashed in the current range, plus `callBytes` per call. */
  #bytes = 0
  /** The rows of the current range, while they are read with `rowText`. */
  #text: string | undefined

  constructor(connection: SqliteConnection) {
    this.#connection = connection
    connection.database.function(add, { varargs: true, useBigIntArguments: true }, (...values) => {
      if (this.#text !== undefined) {
        const [value = null] = values
        if (Text.isBytes(value)) this.#bytes += value.length
        return textOf(value)
      }
      const bytes = written((writer) => values.forEach((value) => writer.value(normalized(value))))
      this.#sum = BigInt.asUintN(64, this.#sum + hash("sha256", bytes, "buffer").readBigUInt64LE())
      this.#bytes += bytes.length + callBytes
      return null
    })
  }

  /** The hash of all rows of all application tables, for the `verify` command in a log of 0.5.0. */
  ofDatabase(): string {
    this.#emptyCache()
    return this.ofTables(comparedTables(this.#connection))
  }

  /**
   * Hashes the rows after a cursor, until it has hashed `maxBytes` and reached a key of at most `maxKeyBytes`. Returns
   * `[[hash of the rows, hash of all table names], next cursor]`. An empty cursor stands for both the start and the end
   * of the table.
   */
  ofRange(range: ControlFields["verifyRange"]): readonly [readonly [string, string], ReadonlyArray<Value>] {
    this.#emptyCache()
    const tables = comparedTables(this.#connection)
    const table = tables.find(({ name }) => name === range.table)
    this.#sum = 0n
    this.#bytes = 0
    const cursor = table && unlessMalformed(table, () => this.#addRange(table, range))
    // Hash the table names too, because a table that the proposer lacks is never scanned.
    const names = hash("sha256", JSON.stringify(tables.map(({ name }) => String(name)).toSorted()))
    return [[this.#sum.toString(16), names], cursor ?? []]
  }

  #addRange(table: Table, { after, maxBytes, maxKeyBytes }: ControlFields["verifyRange"]): ReadonlyArray<Value> {
    const [source, key] = this.#orderedSource(table)
    const texts = this.#connection.version >= 5 && key.length > 0 ? this.#texts(table, key) : []
    const names = texts.map((_, at) => `x${at}`)
    const list = texts.length > 0 ? texts.map((text, at) => `${text} AS ${names[at]}`) : [this.#selectList(table)]
    const select = `SELECT ${[...list, ...cursorColumns(key, maxKeyBytes)].join()} FROM ${source}`
    if (texts.length > 0) this.#text = ""
    try {
      for (const [clauses, values] of queriesAfter(key, after)) {
        for (const row of this.#connection.iterate(`${select} ${clauses}`, ...values)) {
          for (const name of names) this.#addText(String(row[name]))
          if (this.#bytes < maxBytes || key.length === 0) continue
          const cursor = key.map((_, at) => row[`k${at}`] ?? null)
          if (!cursor.includes(null)) return cursor
        }
      }
      return []
    } finally {
      if (this.#text !== undefined) this.#sum = hash("sha256", this.#text, "buffer").readBigUInt64LE()
      this.#text = undefined
    }
  }

  /** The expressions that together encode a row, including its row ID. */
  #texts({ name, wr }: Table, key: ReadonlyArray<KeyColumn>): ReadonlyArray<string> {
    const stored = storedColumns(this.#connection, String(name)).map((column) => `t.${column}`)
    return chunksOf([...wr === 1 ? [] : key.map(({ sql }) => sql), ...stored]).map(rowText)
  }

  #addText(text: string): void {
    this.#bytes += text.length + callBytes
    const all = `${this.#text};${text}`
    this.#text = all.length > maxTextLength ? hash("sha256", all) : all
  }

  /** A table's `FROM` clause and key. An R*Tree has no key order, so its shadow table supplies the row IDs. */
  #orderedSource(table: Table): readonly [string, ReadonlyArray<KeyColumn>] {
    const name = String(table["name"])
    const source = this.#source(table)
    const rowId = table["shadow"] === undefined ? undefined : rowIdName(this.#connection, name)
    if (rowId === undefined) return [source, keyOf(this.#connection, name, table["wr"] !== 1)]
    const join = `main.${quote(String(table["shadow"]))} AS ids CROSS JOIN ${source} ON t.${rowId} = ids.rowid`
    return [join, [{ sql: "ids.rowid", isDescending: true }]]
  }

  /** The page cache would hide corruption that readers and snapshots see in the file. */
  #emptyCache(): void {
    this.#connection.database.exec("PRAGMA shrink_memory")
  }

  /** Captures the rows that are written to these tables. The returned function stops that, and returns their hash. */
  capture(tables: ReadonlyArray<Table>): () => string {
    const { database } = this.#connection
    // Node retains the arguments of `add` until a write ends, so format version 4 buffers them in temporary tables.
    const widths = new Set<number>()
    const bodyOf = (calls: ReadonlyArray<ReadonlyArray<string>>): string => {
      if (this.#connection.version < 4) return `SELECT ${calls.map((args) => `${add}(${args.join()})`).join()}`
      for (const { length } of calls) widths.add(length)
      return calls.map((args) => `INSERT INTO ${bufferOf(args.length)} VALUES (${args.join()})`).join(";")
    }
    const triggers = tables.flatMap((table) =>
      events.map(([event, row]) => `AFTER ${event} ON main.${quote(String(table["name"]))}
        BEGIN ${bodyOf(this.#calls(table, event, row))}; END`)
    )
    for (const width of widths) database.exec(`CREATE TEMP TABLE ${bufferOf(width)} (${bufferColumns(width)})`)
    triggers.forEach((definition, at) => database.exec(`CREATE TEMP TRIGGER ${add}_${at} ${definition}`))
    this.#sum = 0n
    // Clear the cache of the FTS5 check, because the triggers change the bytecode that it has analyzed.
    this.#connection.searchState.clear()
    return () => {
      this.#connection.searchState.clear()
      triggers.forEach((_, at) => database.exec(`DROP TRIGGER IF EXISTS temp.${add}_${at}`))
      // If the command has rolled back the transaction, the buffers no longer exist.
      for (const width of database.isTransaction ? widths : []) {
        this.#scan(`SELECT ${add}(${bufferColumns(width)}) AS x FROM temp.${bufferOf(width)}`)
        database.exec(`DROP TABLE temp.${bufferOf(width)}`)
      }
      return this.#sum.toString(16)
    }
  }

  ofTables(tables: ReadonlyArray<Table>): string {
    this.#sum = 0n
    for (const table of tables) {
      unlessMalformed(table, () => this.#scan(`SELECT ${this.#selectList(table)} FROM ${this.#source(table)}`))
    }
    return this.#sum.toString(16)
  }

  /** The calls that add a row of `#source`. */
  #selectList(table: Table): string {
    return this.#calls(table, "", "t.").map((args) => `${add}(${args.join()}) AS x`).join()
  }

  /** The `FROM` clause that reads a table under the alias `t`. */
  #source(table: Table): string {
    const name = quote(String(table["name"]))
    // Force the primary key of a WITHOUT ROWID table. SQLite would ignore `NOT INDEXED`, and might read another index.
    const indexes = table["wr"] === 1 ? this.#connection.rowsOf(`PRAGMA main.index_list(${name})`) : []
    const key = indexes.find(({ origin }) => origin === "pk")
    return `main.${name} AS t ${key === undefined ? "NOT INDEXED" : `INDEXED BY ${quote(String(key["name"]))}`}`
  }

  /** Takes one step per row, because Node frees a function's arguments only when the step returns. */
  #scan(sql: string): void {
    for (const _ of this.#connection.iterate(sql)) continue
  }

  /** The arguments of the calls that add one row. Strings are passed as bytes: JavaScript replaces invalid UTF-8. */
  #calls({ name, wr }: Table, event: string, row: string): ReadonlyArray<ReadonlyArray<string>> {
    const values = storedColumns(this.#connection, String(name)).map((column) => row + column).map((value) => [
      `typeof(${value})`,
      `CASE typeof(${value}) WHEN 'text' THEN CAST(${value} AS BLOB) ELSE ${value} END`
    ])
    const label = [`x'${Buffer.from(`${event} ${name}`).toString("hex")}'`, wr === 1 ? "NULL" : `${row}_rowid_`]
    return chunksOf(values).map((chunk, at) => [...label, String(at), ...chunk.flat()])
  }
}
