/** What a database says of its own tables. */
import type { DatabaseSync } from "node:sqlite"

export const quote = (name: string): string => `"${name.replaceAll("\"", "\"\"")}"`

export const largestRowId: bigint = 2n ** 63n - 1n

const namesWhere = (database: DatabaseSync, condition: string): ReadonlyArray<string> =>
  database.prepare(`SELECT name FROM sqlite_schema WHERE ${condition}`).all().map(({ name }) => String(name))

/** The tables of modules, such as full-text search. */
export const virtualTables = (database: DatabaseSync): ReadonlyArray<string> =>
  namesWhere(database, "type = 'table' AND rootpage = 0")

/** Finds the names of those tables of FTS5 that do not have the texts of their index. */
export const bareIndexes = `SELECT name FROM sqlite_schema WHERE type = 'table' AND rootpage = 0
  AND name || '_idx' IN (SELECT name FROM sqlite_schema)
  AND (name || '_content' NOT IN (SELECT name FROM sqlite_schema) OR sql LIKE '%contentless%')`

/** Whether the database has statistics of `ANALYZE`. */
export const hasStatistics = (database: DatabaseSync): boolean =>
  namesWhere(database, "name = 'sqlite_stat1'").length > 0

/** Whether SQLite leaves work to the end of a transaction: it checks a foreign key, or a module writes its index. */
export const defersWork = (database: DatabaseSync): boolean =>
  namesWhere(database, "sql LIKE '%INITIALLY%DEFERRED%'").length > 0 || virtualTables(database).length > 0

/** Whether one of the tables has `AUTOINCREMENT` and has had the largest row id, or a statement has just taken it. */
export const hasNoRowIdLeft = (database: DatabaseSync, tables: ReadonlySet<string>): boolean => {
  if (tables.size === 0 || namesWhere(database, "name = 'sqlite_sequence'").length === 0) return false
  const exhausted = `SELECT name FROM sqlite_sequence WHERE CAST(seq AS INTEGER) = ${largestRowId}
    UNION SELECT NULL WHERE last_insert_rowid() = ${largestRowId}`
  return database.prepare(exhausted).all().some(({ name }) => name === null || tables.has(String(name)))
}
