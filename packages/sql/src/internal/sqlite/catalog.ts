/** Queries on the SQLite schema catalog. */
import type { DatabaseSync } from "node:sqlite"
import { foldCase, tokensOf, unquoted } from "../statements/parsing/scanner.ts"
import { tokenize } from "../statements/parsing/tokenizer.ts"

export const largestRowId: bigint = 2n ** 63n - 1n

const namesWhere = (database: DatabaseSync, condition: string): ReadonlyArray<string> =>
  database.prepare(`SELECT name FROM sqlite_schema WHERE ${condition}`).all().map(({ name }) => String(name))

/** The names of all tables and views, each as it was defined and in lower case. */
export const allNames = (database: DatabaseSync): ReadonlyArray<string> => [
  ...new Set(namesWhere(database, "type IN ('table', 'view')").flatMap((name) => [name, foldCase(name)]))
]

const isVirtual = "type = 'table' AND rootpage = 0"

/** The names of the virtual tables, such as full-text indexes. */
export const virtualTables = (database: DatabaseSync): ReadonlyArray<string> => namesWhere(database, isVirtual)

/** Selects the name and definition of each virtual table. */
export const definitions = `SELECT name, sql FROM sqlite_schema WHERE ${isVirtual}`

/** The lowercased module name in a virtual table's definition. */
export const moduleIn = (definition: string): string =>
  unquoted(tokensOf(definition).find((_, at, tokens) => tokens[at - 1]?.word === "using"))

/** Whether a virtual table's definition uses FTS5. */
export const isFts5 = (definition: string): boolean => {
  const tokens = [...tokenize(definition)]
  return /^\W?fts5\W?$/.test(tokens[tokens.indexOf("using") + 1] ?? "")
}

/** Whether a definition creates an FTS5 table with the `content` option. SQLite accepts any prefix of that name. */
export const hasContentOption = (definition: string): boolean => {
  const tokens = [...tokenize(definition)]
  return isFts5(definition) && tokens.some((word, at) => "content".startsWith(word) && tokens[at + 1] === "=")
}

/** The value of a virtual table's first option whose name matches, or undefined if there is none. */
export const optionOf = (definition: string, matches: (name: string) => boolean): string | undefined => {
  const tokens = tokensOf(definition)
  const at = tokens.findIndex(({ word }, at) => matches(word) && tokens[at + 1]?.word === "=")
  return at < 0 ? undefined : unquoted(tokens[at + 2]).replace(/^[,)]$/, "")
}

/** The `content` option of an FTS4 or FTS5 table: empty if it is contentless, and undefined if it has its own. */
export const contentOf = (definition: string): string | undefined =>
  ["fts4", "fts5"].includes(moduleIn(definition))
    ? optionOf(definition, (name) => "content".startsWith(name))
    : undefined

/** Whether the database has `ANALYZE` statistics. */
export const hasStatistics = (database: DatabaseSync): boolean =>
  namesWhere(database, "name = 'sqlite_stat1'").length > 0

/** Whether SQLite defers work until commit: a deferred foreign key check, or a virtual table's index flush. */
export const defersWork = (database: DatabaseSync): boolean =>
  namesWhere(database, "sql LIKE '%INITIALLY%DEFERRED%'").length > 0 || virtualTables(database).length > 0

/** Whether one of `tables` uses `AUTOINCREMENT` and has reached the largest row ID, possibly in this statement. */
export const hasNoRowIdLeft = (database: DatabaseSync, tables: ReadonlySet<string>): boolean => {
  const counted = namesWhere(database, "sql LIKE '%AUTOINCREMENT%'")
  const hasCounters = namesWhere(database, "name = 'sqlite_sequence'").length > 0
  if (!hasCounters || !counted.some((name) => tables.has(name))) return false
  const exhausted = `SELECT name FROM sqlite_sequence WHERE CAST(seq AS INTEGER) = ${largestRowId}
    UNION SELECT NULL WHERE last_insert_rowid() = ${largestRowId}`
  return database.prepare(exhausted).all().some(({ name }) => name === null || tables.has(String(name)))
}
