/**
 * From version 3.54, SQLite reports the functions in a column's default to the authorizer, whenever a statement defines
 * or uses the table. A command must have the same outcome with every version, so members ignore these reports.
 */
import { constants } from "node:sqlite"
import { listAt, tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import { type Action, functionDenial } from "../determinism/authorizer.ts"

/** Whether calling the function can get a statement rejected. Only those are worth a scan of the SQL. */
const isRestricted = (name: string): boolean =>
  name === "last_insert_rowid" || name === "changes" || functionDenial(name) !== undefined

const callsOutsideDefaults = (sql: string, name: string): boolean => {
  const tokens = tokensOf(sql)
  for (let at = 0; at < tokens.length; at++) {
    if (tokens[at + 1]?.word !== "(") continue
    if (tokens[at]?.word === "default") at = listAt(tokens, at + 1).close
    else if (unquoted(tokens[at]) === name) return true
  }
  return false
}

/** Whether an action that SQLite reports while it compiles `sql` is a restricted call in a default. */
export const isDefaultCall = ({ action, second, trigger }: Action, sql: string): boolean =>
  action === constants.SQLITE_FUNCTION && trigger === null && second !== null && isRestricted(second) &&
  !callsOutsideDefaults(sql, second)
