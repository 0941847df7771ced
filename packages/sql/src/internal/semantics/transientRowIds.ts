/**
 * Finds the writes that could store the largest possible row ID temporarily. Meanwhile SQLite picks new row IDs at
 * random. The rows before and after such a write do not show that, so the write's trial watches each insert: see
 * `database/rowIdProbe.ts`.
 */
import type { StatementAccess } from "../database/connection/statementAccess.ts"
import { listAt, type Token, tokensOf, unquoted } from "../parsing/scanner.ts"
import type { Internal, SchemaCache, TableFacts } from "./schemaCache.ts"

export interface TransientRowIds {
  readonly tables: ReadonlyArray<TableFacts>
  /** Whether a random row ID can have an effect even if the write removes its row. */
  readonly mayLeak: boolean
}

export const none: TransientRowIds = { tables: [], mayLeak: false }

/** For each `INTO table`, whether its columns may include one of `keys`. */
const insertsInto = (
  tokens: ReadonlyArray<Token>,
  table: string,
  keys: ReadonlyArray<string>
): ReadonlyArray<boolean> =>
  tokens.flatMap((token, at) => {
    const isTarget = tokens[tokens[at - 1]?.word === "." ? at - 3 : at - 1]?.word === "into"
    if (!isTarget || unquoted(token) !== table.toLowerCase()) return []
    if (tokens[at + 1]?.word !== "(") return [true]
    return [tokens.slice(at + 1, listAt(tokens, at + 1).close).some((column) => keys.includes(unquoted(column)))]
  })

const hasSeveralRows = (tokens: ReadonlyArray<Token>): boolean =>
  tokens.some(({ word }, at) =>
    word === "select" || word === "union" ||
    word === "," && tokens[at - 1]?.word === ")" && tokens[at + 1]?.word === "("
  )

const triggerSql = "SELECT sql FROM sqlite_schema WHERE type = 'trigger' AND name = ?"
const uniqueIndexes = `SELECT origin FROM temp.pragma_index_list(?) WHERE "unique"`
const keyColumns = "SELECT name FROM temp.pragma_table_info(?) WHERE pk"

export const find = (
  { rows }: Internal,
  schema: SchemaCache,
  sql: string,
  access: StatementAccess
): TransientRowIds => {
  const { deleted, functions, hasOtherWrites, inserted, triggers, updated } = access
  // A virtual table has no `columns`, and cannot have a trigger.
  const targets = [...inserted].map((name) => schema.table(name))
    .filter(({ columns, mayReplace, rowIds }) =>
      columns.length > 0 && rowIds.length > 0 && (hasOtherWrites || mayReplace || /replace/i.test(sql))
    )
  if (targets.length === 0) return none
  const own = tokensOf(sql)
  const fired = [...triggers].flatMap((name) => tokensOf(String(rows(triggerSql, name)[0]?.["sql"] ?? "")))
  const all = [...own, ...fired]
  const replaces = all.some(({ word }, at) => word === "replace" && all[at + 1]?.word !== "(")
  const tables = targets.filter(({ mayReplace, name }) => {
    if (!hasSeveralRows(own) && insertsInto(fired, name, []).length === 0) return false
    const indexes = rows(uniqueIndexes, name)
    // A primary key without an index is an alias of the row ID.
    const alias = indexes.some(({ origin }) => origin === "pk") ? [] : rows(keyColumns, name)
    const keys = ["rowid", "_rowid_", "oid", ...alias.map((column) => String(column["name"]).toLowerCase())]
    if (keys.some((key) => updated.has(`${name}.${key}`))) return true
    const mayRemove = deleted.has(name) || (replaces || mayReplace) && indexes.length > 0
    const hasKey = alias.length > 0 || all.some((token) => keys.includes(unquoted(token)))
    return mayRemove && hasKey && insertsInto(all, name, keys).includes(true)
  })
  return { tables, mayLeak: hasOtherWrites || functions.has("last_insert_rowid") || /returning/i.test(sql) }
}
