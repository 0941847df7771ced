/** Compares the tables, columns and indexes that a migration file creates with those of the database. */
import * as Effect from "effect/Effect"
import { SqlClient } from "effect/sql"
import { listAt, unquoted } from "../../statements/parsing/scanner.ts"
import type { Tokens } from "../../statements/parsing/script.ts"
import { statementsIn, tableStatementOf } from "./migrationScript.ts"

/** Names are in lower case, and a table's own `name` is empty. */
interface Item {
  readonly kind: "table" | "column" | "index"
  readonly table: string
  readonly name: string
}

const constraints = new Set(["constraint", "primary", "unique", "check", "foreign"])

/** The columns that a table's definition declares. `tokens` follow the table's name. */
const columnsOf = (tokens: Tokens): ReadonlyArray<string> => {
  if (tokens[0]?.word !== "(") return []
  return listAt(tokens, 0).items.flatMap(([first]) => constraints.has(first?.word ?? "") ? [] : unquoted(first))
}

/** The column of an `ALTER TABLE`. `rest` starts with the table's name. */
const alteredColumn = (rest: Tokens): string => unquoted(rest[rest[2]?.word === "column" ? 3 : 2])

const createdBy = (tokens: Tokens): ReadonlyArray<Item> => {
  const words = tokens.slice(0, 10).map(({ word }) => word)
  if (/^create (?:unique )?index /.test(words.join(" "))) {
    const on = words.indexOf("on")
    return [{ kind: "index", table: unquoted(tokens[on + 1]), name: unquoted(tokens[on - 1]) }]
  }
  const { name: table = "", rest = [], verb } = tableStatementOf(tokens) ?? {}
  const column = (name: string): Item => ({ kind: "column", table, name })
  if (verb === "alter" && rest[1]?.word === "add" && !constraints.has(rest[2]?.word ?? "")) {
    return [column(alteredColumn(rest))]
  }
  if (verb !== "create") return []
  // After IF NOT EXISTS, the table may have had other columns.
  return [{ kind: "table", table, name: "" }, ...words[2] === "if" ? [] : columnsOf(rest.slice(1)).map(column)]
}

/** What a statement leaves of `items`. */
const leftBy = (items: ReadonlyArray<Item>, tokens: Tokens): ReadonlyArray<Item> => {
  if (tokens[0]?.word === "drop" && tokens[1]?.word === "index") {
    return items.filter(({ kind, name }) => kind !== "index" || name !== unquoted(tokens.at(-1)))
  }
  const { name: table, rest = [], verb } = tableStatementOf(tokens) ?? {}
  if (verb === "drop") return items.filter((item) => item.table !== table)
  if (verb !== "alter" || rest[1]?.word === "add") return items
  return rest[2]?.word === "to"
    ? items.map((item) => item.table === table ? { ...item, table: unquoted(rest[3]) } : item)
    : items.filter((item) => item.kind !== "column" || item.table !== table || item.name !== alteredColumn(rest))
}

/** Whether the database lacks something that `text` creates, and that neither it nor the `later` files remove. */
export const lacksChangesOf = Effect.fnUntraced(function*(text: string, later: ReadonlyArray<string>) {
  const sql = yield* SqlClient.SqlClient
  let items: ReadonlyArray<Item> = []
  for (const tokens of statementsIn(text)) items = [...leftBy(items, tokens), ...createdBy(tokens)]
  for (const tokens of later.flatMap(statementsIn)) items = leftBy(items, tokens)
  const rows = yield* sql.unsafe("SELECT name FROM sqlite_schema WHERE type IN ('table', 'index') ORDER BY name").values
  const lower = (name: unknown) => String(name).toLowerCase()
  const names = rows.map(([name]) => lower(name))
  for (const [table, own] of Map.groupBy(items, (item) => item.table)) {
    const spelling = rows[names.indexOf(table)]?.[0] ?? ""
    const columns = (yield* sql.unsafe("SELECT name FROM pragma_table_xinfo(?)", [spelling]).values).flat().map(lower)
    // A missing table that the file does not create may have been temporary.
    const isLacking = ({ kind, name }: Item) =>
      kind === "table"
        ? columns.length === 0
        : columns.length > 0 && !(kind === "index" ? names : columns).includes(name)
    if (own.some(isLacking)) return true
  }
  return false
})
