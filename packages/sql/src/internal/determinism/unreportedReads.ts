/**
 * Finds reads of internal tables in SQL text. SQLite does not call the authorizer for a table that
 * `INSERT INTO a SELECT * FROM b` copies whole (the transfer optimization), or that is read only by `JOIN … USING`.
 */
import { tokensOf, unquoted } from "../parsing/scanner.ts"
import { ownTable, tableDenial } from "./authorizer.ts"

const mention = new RegExp(ownTable, "i")

/** The internal tables that follow `FROM` or `JOIN`. The definition of a view reads nothing. */
export const internalSources = (sql: string): ReadonlyArray<string> => {
  if (!mention.test(sql)) return []
  const tokens = tokensOf(sql).filter(({ word }, at, all) => word !== "(" && word !== "." && all[at + 1]?.word !== ".")
  if (tokens[0]?.word === "create" && tokens[1]?.word === "view") return []
  return tokens.filter((_, at) => {
    const before = tokens[at - 1]?.word
    return before === "join" || before === "from" && !/^(?:delete|distinct)$/.test(tokens[at - 2]?.word ?? "")
  }).map(unquoted).filter((name) => name.startsWith(ownTable))
}

/** Returns the reason to keep a statement out of the log, if it reads the table that differs between nodes. */
export const ownTableDenial = (sql: string): string | undefined =>
  internalSources(sql).includes(ownTable) ? tableDenial(ownTable) : undefined
