/**
 * Rewrites a dump for the console. A dump restores a virtual table by writing to `sqlite_schema` and to the table's
 * shadow tables, which members forbid. So those rows are decoded in a local database, and become ordinary inserts.
 */
import * as Realms from "effect-raft/shared/Realms"
import { DatabaseSync } from "node:sqlite"
import { runStatement } from "../../sqlite/runStatement.ts"
import { portable } from "../../statements/parsing/dump.ts"
import { quote, scan, textOf, tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import type { Item } from "./consoleScript.ts"

const schemaInsert = /^INSERT INTO sqlite_(?:schema|master)\(type,name,tbl_name,rootpage,sql\)\s*VALUES\('table',/

/** The virtual table that a statement adds to `sqlite_schema`. */
const virtualTableOf = (sql: string) => {
  if (!schemaInsert.test(sql)) return undefined
  const [, name = "", , definition = ""] = tokensOf(sql).filter(({ word }) => word.startsWith("'"))
    .map((token) => unquoted({ ...token, word: textOf(sql, [token]) }))
  return definition.startsWith("CREATE VIRTUAL TABLE ") ? { name, definition } : undefined
}

/** The lowercased table that a dump's statement creates or fills. */
const targetOf = (sql: string): string | undefined => {
  const verb = /^(?:INSERT INTO|CREATE TABLE(?: IF NOT EXISTS)?) /.exec(sql)?.[0]
  return verb && unquoted(scan(sql.slice(verb.length)).next().value ?? undefined)
}

const columnOf = (database: DatabaseSync, sql: string, ...values: ReadonlyArray<string>): ReadonlyArray<string> =>
  database.prepare(sql).all(...values).map((row) => String(Object.values(row)[0]))

/** Returns the statements that give a new virtual table the options and rows that it has in `database`. */
const insertsOf = (database: DatabaseSync, name: string, definition: string): ReadonlyArray<string> => {
  const table = quote(name)
  const words = tokensOf(definition).map(unquoted)
  const module = words[words.indexOf("using") + 1] ?? ""
  const option = (key: string) => words.find((_, at) => words[at - 2] === key && words[at - 1] === "=")
  const copy = (columns: ReadonlyArray<string>, from: string, source = columns) =>
    columnOf(database, `SELECT concat_ws(',', ${source.map((each) => `quote(${each})`)}) FROM ${from}`)
      .map((values) => `INSERT INTO ${table}(${columns}) VALUES(${values})`)
  if (option("content") === "" || option("locale") === "1" || option("languageid") !== undefined) {
    throw new Error("its index cannot be rebuilt from text")
  }
  const options = module === "fts5"
    ? copy([table, "rank"], `${quote(`${name}_config`)} WHERE k <> 'version'`, ["k", "v"])
    : []
  if (option("content") !== undefined) return [...options, `INSERT INTO ${table}(${table}) VALUES('rebuild')`]
  const columns = columnOf(database, "SELECT name FROM pragma_table_info(?)", name).map(quote)
  return [...options, ...copy(module.startsWith("rtree") ? columns : ["rowid", ...columns], table)]
}

/** Returns the dump's statements on the table's shadow tables, and the inserts that replace them. */
const decode = (name: string, definition: string, byTarget: ReadonlyMap<string | undefined, ReadonlyArray<Item>>) => {
  using database = new DatabaseSync(":memory:", { defensive: false })
  runStatement(database.prepare(definition))
  const shadows = columnOf(database, "SELECT name FROM sqlite_schema WHERE type = 'table' AND rootpage > 0")
  const replaced = shadows.flatMap((shadow) => byTarget.get(shadow.toLowerCase()) ?? [])
  if (replaced.length === 0) return { replaced, inserts: [] }
  for (const shadow of shadows) database.exec(`DELETE FROM ${quote(shadow)}`)
  for (const { text } of replaced) if (text.startsWith("INSERT")) runStatement(database.prepare(text))
  database.exec("PRAGMA writable_schema = RESET")
  if (byTarget.has(name.toLowerCase())) throw new Error("the dump has its rows twice")
  return { replaced, inserts: insertsOf(database, name, definition) }
}

/** Rewrites the statements up to the end of one transaction. Throws if a virtual table cannot be decoded. */
const withVirtualTables = (items: ReadonlyArray<Item>): ReadonlyArray<Item> => {
  if (!items.some(({ text }) => schemaInsert.test(text))) return items
  const byTarget = Map.groupBy(items, ({ text }) => targetOf(text))
  const omitted = new Set<Item>()
  // The rows come last, because external content may be a later table or view.
  const rows: Array<Item> = []
  const created = items.map((item) => {
    const table = virtualTableOf(item.text)
    if (table === undefined) return item
    try {
      const { inserts, replaced } = decode(table.name, table.definition, byTarget)
      for (const each of replaced) omitted.add(each)
      for (const text of inserts) rows.push({ ...item, text })
      return { ...item, text: table.definition }
    } catch (cause) {
      throw new Error(`line ${item.line}: the console cannot load ${table.name}: ${Realms.messageOf(cause)}`, { cause })
    }
  })
  return [...created.filter((item) => !omitted.has(item)), ...rows]
}

export const adaptDump = (items: ReadonlyArray<Item>): ReadonlyArray<Item> => {
  const adapted: Array<ReadonlyArray<Item>> = []
  let pending: Array<Item> = []
  for (const item of items) {
    if (item.kind === "commit" || item.kind === "rollback") {
      adapted.push(withVirtualTables(pending), [item])
      pending = []
    } else if (item.text !== "PRAGMA writable_schema=ON") {
      pending.push(...portable(item.text).map((text) => ({ ...item, text })))
    }
  }
  return [...adapted.flat(), ...pending]
}
