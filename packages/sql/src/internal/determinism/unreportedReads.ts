/**
 * Finds reads of internal and node-local tables in SQL text. SQLite does not call the authorizer for a table that
 * `INSERT INTO a SELECT * FROM b` copies whole (the transfer optimization), or that only a `USING` or `NATURAL` join
 * reads.
 */
import { tokensOf, unquoted } from "../parsing/scanner.ts"
import { localTables, ownTable, tableDenial } from "./authorizer.ts"

const mention = new RegExp([...localTables].join("|"), "i")

/**
 * The internal and node-local tables that follow `FROM` or `JOIN`, or any comma if the statement joins by column name.
 * String literals count, because SQLite accepts them as table names.
 */
export const internalSources = (sql: string): ReadonlyArray<string> => {
  if (!mention.test(sql)) return []
  const tokens = tokensOf(sql).filter(({ word }, at, all) => word !== "(" && word !== "." && all[at + 1]?.word !== ".")
  const joinsByName = tokens.some(({ word }) => word === "using" || word === "natural")
  // SQLite reports all other reads of a view when a statement uses the view.
  if (!joinsByName && tokens[0]?.word === "create" && tokens[1]?.word === "view") return []
  return tokens.filter((_, at) => {
    const before = tokens[at - 1]?.word
    if (before === ",") return joinsByName
    return before === "join" || before === "from" && !/^(?:delete|distinct)$/.test(tokens[at - 2]?.word ?? "")
  }).map(unquoted).filter((name) => name.startsWith(ownTable) || localTables.has(name))
}

/** Returns the reason to keep a statement out of the log, if it reads a table that differs between nodes. */
export const localReadDenial = (sql: string): string | undefined =>
  internalSources(sql).map(tableDenial).find((denial) => denial !== undefined)
