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

/** For each `INTO table`, the tokens from after the table's name to the end of the statement. */
const insertsInto = (tokens: ReadonlyArray<Token>, table: string): ReadonlyArray<ReadonlyArray<Token>> =>
  tokens.flatMap((token, at) => {
    const isTarget = tokens[tokens[at - 1]?.word === "." ? at - 3 : at - 1]?.word === "into"
    if (!isTarget || unquoted(token) !== table.toLowerCase()) return []
    const end = tokens.findIndex(({ word }, offset) => offset > at && word === ";")
    return [tokens.slice(at + 1, end < 0 ? undefined : end)]
  })

/** Whether the columns of an insert may include one of `names`. */
const maySet = (insert: ReadonlyArray<Token>, names: ReadonlyArray<string>): boolean =>
  insert[0]?.word !== "(" || insert.slice(0, listAt(insert, 0).close).some((column) => names.includes(unquoted(column)))

const hasSeveralRows = (tokens: ReadonlyArray<Token>): boolean =>
  tokens.some(({ word }, at) =>
    word === "select" || word === "union" ||
    word === "," && tokens[at - 1]?.word === ")" && tokens[at + 1]?.word === "("
  )

const triggerSql = "SELECT sql, tbl_name FROM sqlite_schema WHERE type = 'trigger' AND name = ?"
const uniqueIndexes = `SELECT origin FROM temp.pragma_index_list(?) WHERE "unique"`
const keyColumns = "SELECT name FROM temp.pragma_table_info(?) WHERE pk"
const firstColumn = "SELECT name FROM temp.pragma_table_info(?) LIMIT 1"
const rowIdNames = ["rowid", "_rowid_", "oid"]

const isRTree = ({ name, rowIds }: TableFacts): boolean => rowIds.some(({ table }) => table === `${name}_rowid`)

/** The columns that are aliases of the row ID. A virtual table has no `columns`. */
const aliasesOf = ({ rows }: Internal, table: TableFacts): ReadonlyArray<string> => {
  const { columns, name } = table
  const namesOf = (query: string) => rows(query, name).map((column) => String(column["name"]).toLowerCase())
  if (columns.length === 0) return isRTree(table) ? namesOf(firstColumn) : ["docid"]
  // A primary key without an index is an alias of the row ID.
  return rows(uniqueIndexes, name).some(({ origin }) => origin === "pk") ? [] : namesOf(keyColumns)
}

/**
 * Whether a trigger's insert takes its row ID from the row that fired the trigger, as the usual triggers of a full-text
 * index do. SQLite then picks no row ID. The key must be the first column, or follow a command such as `'delete'`.
 */
const copiesRowId = (
  insert: ReadonlyArray<Token>,
  keys: ReadonlyArray<string>,
  sourceKeys: ReadonlyArray<string>
): boolean => {
  if (insert[0]?.word !== "(" || hasSeveralRows(insert)) return false
  const values = insert.slice(listAt(insert, 0).close + 3)
  const skipped = values[1]?.word === "," ? 2 : 0
  const [row, dot, column, end] = values.slice(skipped)
  return keys.includes(unquoted(insert[1 + skipped])) && ["new", "old"].includes(unquoted(row)) && dot?.word === "." &&
    sourceKeys.includes(unquoted(column)) && end?.word === ","
}

export const find = (
  internal: Internal,
  schema: SchemaCache,
  sql: string,
  access: StatementAccess
): TransientRowIds => {
  const { deleted, functions, hasOtherWrites, inserted, triggers, updated } = access
  const { rows } = internal
  // An R*Tree table also picks a new row ID when an update sets its key to NULL.
  const rekeyed = [...access.filled].map((name) => schema.table(name)).filter((table) =>
    isRTree(table) && ["rowid", ...aliasesOf(internal, table)].some((key) => updated.has(`${table.name}.${key}`))
  )
  const targets = [...inserted].map((name) => schema.table(name))
    .filter(({ columns, mayReplace, rowIds }) =>
      rowIds.length > 0 && (columns.length === 0 || hasOtherWrites || mayReplace || /replace/i.test(sql))
    )
  if (targets.length === 0 && rekeyed.length === 0) return none
  const own = tokensOf(sql)
  const fired = [...triggers].flatMap((name) => rows(triggerSql, name))
    .map((row) => ({ tokens: tokensOf(String(row["sql"])), source: schema.table(String(row["tbl_name"])) }))
  const all = [...own, ...fired.flatMap(({ tokens }) => tokens)]
  const keysOf = (table: TableFacts) => {
    const visible = rowIdNames.filter((name) => !table.columns.some((column) => column.toLowerCase() === name))
    return table.rowIds.length === 0 ? [] : [...visible, ...aliasesOf(internal, table)]
  }
  const replaces = all.some(({ word }, at) => word === "replace" && all[at + 1]?.word !== "(")
  const tables = targets.filter((table) => {
    const { columns, mayReplace, name } = table
    if (!hasSeveralRows(own) && fired.length === 0) return false
    const keys = keysOf(table)
    const copiesAll = insertsInto(own, name).length === 0 &&
      fired.every(({ source, tokens }) =>
        insertsInto(tokens, name).every((insert) => copiesRowId(insert, keys, keysOf(source)))
      )
    if (copiesAll) return false
    if (["rowid", ...keys].some((key) => updated.has(`${name}.${key}`))) return true
    if (!hasSeveralRows(own) && fired.every(({ tokens }) => insertsInto(tokens, name).length === 0)) return false
    const inserts = insertsInto(all, name)
    // An insert into the column that is named after a full-text table is a command, such as 'delete'.
    const mayRemove = deleted.has(name) || (columns.length === 0
      ? inserts.some((insert) => insert[0]?.word === "(" && maySet(insert, [name.toLowerCase()]))
      : (replaces || mayReplace) && rows(uniqueIndexes, name).length > 0)
    const hasKey = aliasesOf(internal, table).length > 0 || all.some((token) => keys.includes(unquoted(token)))
    return mayRemove && hasKey && inserts.some((insert) => maySet(insert, keys))
  })
  const mayLeak = hasOtherWrites || functions.has("last_insert_rowid") || /returning/i.test(sql)
  return { tables: [...new Set([...tables, ...rekeyed])], mayLeak }
}
