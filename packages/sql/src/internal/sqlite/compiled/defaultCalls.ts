/**
 * From version 3.54, SQLite reports the functions in a column's default to the authorizer, whenever a statement defines
 * or uses the table. A command must have the same outcome with every version, so members ignore these reports.
 */
import { constants } from "node:sqlite"
import { listAt, tokensOf } from "../../statements/parsing/scanner.ts"
import type { Action } from "../determinism/authorizer.ts"

/**
 * The functions whose report can change an outcome. No denied function with an argument belongs here, because FTS4 can
 * call such a function without a statement naming it.
 */
const affected = new Set(
  "changes fts5_source_id last_insert_rowid random randomblob sqlite_source_id sqlite_version total_changes".split(" ")
)

export const withoutDefaults = (sql: string): string => {
  const tokens = tokensOf(sql)
  // Other statements have no defaults, and the scanner can misread a parameter such as `$a(default)`.
  if (!["create", "alter"].includes(tokens[0]?.word ?? "") || tokens.some(({ word }) => word === "select")) return sql
  let text = ""
  let copied = 0
  for (const [at, { end, word }] of tokens.entries()) {
    if (word !== "default" || tokens[at + 1]?.word !== "(") continue
    text += sql.slice(copied, end)
    copied = tokens[listAt(tokens, at + 1).close]?.end ?? end
  }
  return text + sql.slice(copied)
}

/** Whether SQLite reports a call that the statement cannot contain, because only a default can have the name. */
export const isDefaultCall = ({ action, second, trigger }: Action, statement: { readonly ownText: string }): boolean =>
  action === constants.SQLITE_FUNCTION && trigger === null && second !== null && affected.has(second) &&
  !statement.ownText.includes(second)
