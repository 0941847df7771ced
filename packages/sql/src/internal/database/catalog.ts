/** What a database says of its own tables. */
import type { DatabaseSync } from "node:sqlite"
import { piecesOf } from "../parsing/tokenizer.ts"

export const quote = (name: string): string => `"${name.replaceAll("\"", "\"\"")}"`

export const largestRowId: bigint = 2n ** 63n - 1n

const namesWhere = (database: DatabaseSync, condition: string): ReadonlyArray<string> =>
  database.prepare(`SELECT name FROM sqlite_schema WHERE ${condition}`).all().map(({ name }) => String(name))

const isVirtual = "type = 'table' AND rootpage = 0"

/** The tables of modules, such as full-text search. */
export const virtualTables = (database: DatabaseSync): ReadonlyArray<string> => namesWhere(database, isVirtual)

/** Finds the name and the definition of each virtual table. */
export const definitions = `SELECT name, sql FROM sqlite_schema WHERE ${isVirtual}`

/** Whether a definition makes a table of FTS5 with the option `content`. SQLite takes any beginning of that word. */
export const isBareIndex = (definition: string): boolean => {
  const pieces = [...piecesOf(definition)]
  const isSearch = /^\W?fts5\W?$/.test(pieces[pieces.indexOf("using") + 1] ?? "")
  return isSearch && pieces.some((word, at) => "content".startsWith(word) && pieces[at + 1] === "=")
}

/** Whether the database has statistics of `ANALYZE`. */
export const hasStatistics = (database: DatabaseSync): boolean =>
  namesWhere(database, "name = 'sqlite_stat1'").length > 0

/** Whether SQLite leaves work to the end of a transaction: it checks a foreign key, or a module writes its index. */
export const defersWork = (database: DatabaseSync): boolean =>
  namesWhere(database, "sql LIKE '%INITIALLY%DEFERRED%'").length > 0 || virtualTables(database).length > 0

/** Whether one of the tables has `AUTOINCREMENT` and has had the largest row id, or a statement has just taken it. */
export const hasNoRowIdLeft = (database: DatabaseSync, tables: ReadonlySet<string>): boolean => {
  const counted = namesWhere(database, "sql LIKE '%AUTOINCREMENT%'")
  const hasCounters = namesWhere(database, "name = 'sqlite_sequence'").length > 0
  if (!hasCounters || !counted.some((name) => tables.has(name))) return false
  const exhausted = `SELECT name FROM sqlite_sequence WHERE CAST(seq AS INTEGER) = ${largestRowId}
    UNION SELECT NULL WHERE last_insert_rowid() = ${largestRowId}`
  return database.prepare(exhausted).all().some(({ name }) => name === null || tables.has(String(name)))
}
