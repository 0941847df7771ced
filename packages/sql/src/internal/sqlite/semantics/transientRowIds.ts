/**
 * Finds the writes that could store the largest row ID and then generate a row ID in the same table. The analysis is
 * conservative. It decides whether a write runs with the triggers of `rowIdGuard.ts`. Those triggers can change the
 * write's result, so changing this analysis needs a new format version.
 */
import { listAt, type Token, tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import type { StatementAccess } from "../compiled/statementAccess.ts"
import type { Internal, RowIdQueries, SchemaCache, TableFacts } from "./schemaCache.ts"

export interface RowIdRisk {
  /** The tables in which the write may generate row IDs. */
  readonly rowIds: ReadonlyArray<RowIdQueries>
  /** Whether the write may store the largest row ID before it generates a row ID. */
  readonly mayStore: boolean
  /** Whether the largest row ID may be gone after the write, through a delete, an update or a rollback. */
  readonly mayHide: boolean
  /** Whether each row ID that the write sets is NULL, a small literal or a parameter. */
  readonly hasPlainKeys: boolean
  /**
   * Whether a row's key or its table can change after the guard has checked the row. After that check, SQLite runs the
   * application's BEFORE triggers. SQLite also evaluates the key again, so `random()` returns another value.
   */
  readonly isVolatile: boolean
}

type Tokens = ReadonlyArray<Token>

/** For each `INTO table`, the tokens from after the table's name to the end of the statement. */
const insertsInto = (tokens: Tokens, table: string): ReadonlyArray<Tokens> =>
  tokens.flatMap((token, at) => {
    const isTarget = tokens[tokens[at - 1]?.word === "." ? at - 3 : at - 1]?.word === "into"
    if (!isTarget || unquoted(token) !== table.toLowerCase()) return []
    const end = tokens.findIndex(({ word }, offset) => offset > at && word === ";")
    return [tokens.slice(at + (tokens[at + 1]?.word === "as" ? 3 : 1), end < 0 ? undefined : end)]
  })

const columnsOf = (insert: Tokens): ReadonlyArray<string> | undefined =>
  insert[0]?.word === "(" ? listAt(insert, 0).items.map(([name]) => unquoted(name)) : undefined

const hasSeveralRows = (tokens: Tokens): boolean =>
  tokens.some(({ word }, at) =>
    word === "select" || word === "union" ||
    word === "," && tokens[at - 1]?.word === ")" && tokens[at + 1]?.word === "("
  )

/** Whether an insert is a `VALUES` list with only NULL, small literals and parameters in the columns `keys`. */
const listsPlainKeys = (insert: Tokens, keys: ReadonlyArray<string>, insertable: ReadonlyArray<string>): boolean => {
  const columns = columnsOf(insert)
  const isKey = (columns ?? insertable).map((column) => keys.includes(column))
  const isPlain = (value: Tokens) => /^(?:null|-?\d{1,18}|\?\d*)$/.test(value.map(({ word }) => word).join(""))
  let at = columns === undefined ? 0 : listAt(insert, 0).close + 1
  if (insert[at]?.word !== "values") return false
  do {
    const { close, items } = listAt(insert, at + 1)
    if (items.some((value, column) => isKey[column] === true && !isPlain(value))) return false
    at = close + 1
  } while (insert[at]?.word === ",")
  return [undefined, "on", "returning"].includes(insert[at]?.word)
}

/**
 * Whether this is a BEFORE trigger that may write. The timing keyword comes after `CREATE TRIGGER name`, and defaults
 * to BEFORE.
 */
const writesBefore = (trigger: Tokens): boolean =>
  !["after", "instead"].includes(trigger[3]?.word ?? "") &&
  trigger.some(({ word }, at) =>
    (word === "begin" || word === ";") && !["select", "end"].includes(trigger[at + 1]?.word ?? "end")
  )

const rowIdNames = ["rowid", "_rowid_", "oid"]

/** Throws if a write sets a row ID in one of SQLite's own tables, on which the guard cannot create triggers. */
const rejectSystemRowIds = (statements: ReadonlyArray<Tokens>, { systemTables, updated }: StatementAccess): void => {
  for (const table of systemTables) {
    const columns = statements.flatMap((tokens) => insertsInto(tokens, table)).flatMap((each) => columnsOf(each) ?? [])
    if (updated.has(`${table}.rowid`) || columns.some((column) => rowIdNames.includes(column))) {
      throw new Error(`the row ids of ${table} cannot be set`)
    }
  }
}

const insertableColumns = "SELECT name FROM temp.pragma_table_info(?)"
const triggerSql = "SELECT sql, tbl_name FROM sqlite_schema WHERE type = 'trigger' AND name = ?"
const uniqueIndexes = `SELECT origin FROM temp.pragma_index_list(?) WHERE "unique"`
const allColumns = "SELECT name, pk FROM temp.pragma_table_xinfo(?)"

/** The names that set a table's row ID, and whether an insert without a column list sets it. */
const keysOf = ({ rows }: Internal, { module, name, rowIds }: TableFacts) => {
  if (rowIds.length === 0) return { keys: [], isPositional: false }
  const columns = rows(allColumns, name)
  const names = columns.map((column) => String(column["name"]).toLowerCase())
  // Only the first column sets the row ID of an R*Tree table, which ignores a value for `rowid`.
  if (module?.startsWith("rtree") === true) return { keys: names.slice(0, 1), isPositional: true }
  // A primary key without an index is an alias of the row ID.
  const isIndexed = rows(uniqueIndexes, name).some(({ origin }) => origin === "pk")
  const aliases = names.filter((_, at) => columns[at]?.["pk"] === 1 && !isIndexed)
  const hidden = rowIdNames.filter((each) => !names.includes(each))
  if (module === "fts3" || module === "fts4") hidden.push("docid")
  return { keys: [...aliases, ...hidden], isPositional: aliases.length > 0 }
}

/**
 * Whether a trigger's insert takes its row ID from the row that fired the trigger, as the usual triggers of a full-text
 * index do. SQLite then generates no row ID.
 */
const copiesRowId = (insert: Tokens, keys: ReadonlyArray<string>, sourceKeys: ReadonlyArray<string>): boolean => {
  const columns = columnsOf(insert)
  const { close } = listAt(insert, 0)
  if (columns === undefined || insert[close + 1]?.word !== "values" || hasSeveralRows(insert)) return false
  const values = listAt(insert, close + 2).items.filter((_, at) => keys.includes(columns[at] ?? ""))
  return values.length > 0 &&
    values.every(([row, dot, column, more]) =>
      /^(?:new|old)$/.test(unquoted(row)) && dot?.word === "." && sourceKeys.includes(unquoted(column)) && !more
    )
}

/** Analyzes a write. Throws if the write sets a row ID in one of SQLite's own tables. */
export const riskOf = (internal: Internal, schema: SchemaCache, sql: string, access: StatementAccess): RowIdRisk => {
  const { deleted, filled, inserted, triggers, updated } = access
  // Include virtual tables that are only updated, because setting their key to NULL can generate a row ID.
  const tables = [...filled].map((name) => schema.table(name))
    .filter(({ module, name, rowIds }) => rowIds.length > 0 && (inserted.has(name) || module !== undefined))
  const own = tables.length + access.systemTables.size === 0 ? [] : tokensOf(sql)
  const fired = [...triggers].flatMap((name) => internal.rows(triggerSql, name))
    .map((row) => ({ tokens: tokensOf(String(row["sql"])), source: schema.table(String(row["tbl_name"])) }))
  const all = [own, ...fired.map(({ tokens }) => tokens)]
  rejectSystemRowIds(all, access)
  const has = (keyword: string) =>
    all.some((tokens) => tokens.some(({ word }, at) => word === keyword && tokens[at + 1]?.word !== "("))
  const updatesKey = (table: TableFacts) =>
    ["rowid", ...keysOf(internal, table).keys].some((key) => updated.has(`${table.name}.${key}`))
  const hasPlainKeys = (table: TableFacts) => {
    if (table.module !== undefined || updatesKey(table)) return false
    const columns = internal.rows(insertableColumns, table.name).map(({ name }) => String(name).toLowerCase())
    return all.flatMap((tokens) => insertsInto(tokens, table.name))
      .every((insert) => listsPlainKeys(insert, keysOf(internal, table).keys, columns))
  }
  const risks = tables.map((table): "none" | "stores" | "hides" => {
    const { mayReplace, module, name } = table
    if (inserted.has(name) && !hasSeveralRows(own) && fired.length === 0) return "none"
    const { isPositional, keys } = keysOf(internal, table)
    if (updatesKey(table)) return "hides"
    const direct = insertsInto(own, name)
    const inserts = all.flatMap((tokens) => insertsInto(tokens, name))
    if (inserts.length === direct.length && !hasSeveralRows(own)) return "none"
    const copiesAll = direct.length === 0 &&
      fired.every(({ source, tokens }) =>
        insertsInto(tokens, name).every((insert) => copiesRowId(insert, keys, keysOf(internal, source).keys))
      )
    // Treat `INSERT INTO t SELECT *` as setting the key, because it may copy the row IDs of its source.
    const setsKey = (insert: Tokens) =>
      columnsOf(insert)?.some((column) => keys.includes(column)) ??
        (isPositional || insert.some(({ word }) => word === "*"))
    if (copiesAll || !inserts.some(setsKey)) return "none"
    // An insert can remove rows through `REPLACE`, or as a full-text command: `INSERT INTO t (t) VALUES ('rebuild')`.
    const mayRemove = module === undefined
      ? (mayReplace || has("replace")) && internal.rows(uniqueIndexes, name).length > 0
      : inserts.some((insert) => columnsOf(insert)?.includes(name.toLowerCase()))
    const mayRollBack = has("rollback") || [...filled].some((each) => schema.table(each).mayRollBack)
    return deleted.has(name) || mayRemove || mayRollBack ? "hides" : "stores"
  })
  return {
    rowIds: tables.flatMap(({ rowIds }) => rowIds),
    mayStore: risks.some((risk) => risk !== "none"),
    mayHide: risks.includes("hides"),
    hasPlainKeys: tables.every((table, at) => risks[at] === "none" || hasPlainKeys(table)),
    isVolatile: access.functions.has("random") || access.functions.has("randomblob") ||
      fired.some(({ tokens }) => writesBefore(tokens))
  }
}
