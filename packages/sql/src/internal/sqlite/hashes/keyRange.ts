/**
 * Keyset pagination over a table's primary key, for `rangeVerify.ts`.
 *
 * The scan visits the first key column in descending order. New rows usually have higher keys, so they are stored
 * behind the cursor and do not prolong the scan.
 */
import { foldCase, quote } from "../../statements/parsing/scanner.ts"
import type { Value } from "../../statements/protocol/statement.ts"
import type { SqliteConnection } from "../connection/sqliteConnection.ts"

export interface KeyColumn {
  /** The column as an SQL expression, with the key's collation. */
  readonly sql: string
  readonly isDescending: boolean
}

/** The most key columns that pagination supports within SQLite's limits. A table with more is read as one range. */
const maxKeyColumns = 64

/** A name for the row ID that no column hides. */
export const rowIdName = (connection: SqliteConnection, table: string): string | undefined => {
  const columns = connection.rowsOf(`PRAGMA main.table_xinfo(${quote(table)})`)
  return ["_rowid_", "rowid", "oid"].find((each) => columns.every(({ name }) => foldCase(String(name)) !== each))
}

/**
 * The table's key columns, each with its scan direction. Queries must alias the table as `t`. Empty if the table cannot
 * be split into ranges.
 */
export const keyOf = (connection: SqliteConnection, table: string, hasRowId: boolean): ReadonlyArray<KeyColumn> => {
  if (hasRowId) {
    const sql = rowIdName(connection, table)
    return sql === undefined ? [] : [{ sql, isDescending: true }]
  }
  const columns = connection.rowsOf(`PRAGMA main.index_xinfo(${quote(table)})`).filter(({ key }) => key === 1)
  return columns.length > maxKeyColumns ? [] : columns.map(({ coll, desc, name }) => ({
    sql: `t.${quote(String(name))} COLLATE ${quote(String(coll))}`,
    isDescending: desc === columns[0]?.["desc"]
  }))
}

/**
 * Selects a row's cursor as `k0`, `k1` and so on. Strings and blobs are hex-encoded with the prefix "t" or "b", because
 * invalid UTF-8 does not round-trip through JavaScript. The value is NULL if the key's strings and blobs exceed
 * `maxBytes`.
 */
export const cursorColumns = (key: ReadonlyArray<KeyColumn>, maxBytes: number): ReadonlyArray<string> => {
  const isBytes = (sql: string) => `typeof(${sql}) IN ('text', 'blob')`
  const size = key.map(({ sql }) => `iif(${isBytes(sql)}, octet_length(${sql}), 0)`).join(" + ")
  return key.map(({ sql }, at) => `CASE WHEN NOT ${isBytes(sql)} THEN ${sql}
      WHEN ${size} <= ${maxBytes} THEN substr(typeof(${sql}), 1, 1) || hex(${sql}) END AS k${at}`)
}

/** Decodes a cursor value. The unary plus removes the affinity of the cast. */
const parameterOf = (value: Value | undefined): string => {
  if (typeof value !== "string") return "?"
  return value.startsWith("t") ? "+CAST(unhex(substr(?, 2)) AS TEXT)" : "unhex(substr(?, 2))"
}

/**
 * The clauses and parameters of the queries that together return the rows after a cursor. Each key column has its own
 * query, because a row value comparison cannot mix sort directions. A cursor that does not fit the key is ignored.
 */
export const queriesAfter = (
  key: ReadonlyArray<KeyColumn>,
  cursor: ReadonlyArray<Value>
): ReadonlyArray<readonly [string, ReadonlyArray<Value>]> => {
  const orderFrom = (first: number) =>
    `ORDER BY ${key.slice(first).map(({ isDescending, sql }) => `${sql} ${isDescending ? "DESC" : "ASC"}`).join()}`
  if (key.length === 0) return [["", []]]
  if (cursor.length !== key.length) return [[orderFrom(0), []]]
  return key.map(({ isDescending }, last) => {
    const conditions = key.slice(0, last + 1).map(({ sql }, at) =>
      `${sql} ${at < last ? "=" : isDescending ? "<" : ">"} ${parameterOf(cursor[at])}`
    )
    return [`WHERE ${conditions.join(" AND ")} ${orderFrom(last)}`, cursor.slice(0, last + 1)] as const
  }).toReversed()
}
