/**
 * Finds reads of internal and node-local tables in SQL text. SQLite does not call the authorizer for a table that
 * `INSERT INTO a SELECT * FROM b` copies whole (the transfer optimization), or that only a `USING` or `NATURAL` join
 * reads.
 */
import { joinsByName, sourcesOf } from "../../statements/parsing/fromClauses.ts"
import { type Token, tokensOf } from "../../statements/parsing/scanner.ts"
import { localTables, ownTable, tableDenial } from "./authorizer.ts"

const mention = new RegExp(`(?:${[...localTables].join("|")})\\w*`, "gi")

/** Whether a parameter such as `#a`, `$a::b` or `$a(b)` occurs. Unlike SQLite, the scanner splits it into tokens. */
const hasTclParameter = (tokens: ReadonlyArray<Token>): boolean =>
  tokens.some(({ word }, at) => word === "#" || word === ":" || /^[$:@]/.test(word) && tokens[at + 1]?.word === "(")

const isInternal = (name: string): boolean => name.startsWith(ownTable) || localTables.has(name)

/** The internal and node-local tables that a statement reads. If its tokens are unreliable, every mention counts. */
export const internalSources = (sql: string): ReadonlyArray<string> => {
  const mentions = sql.match(mention)
  if (mentions === null) return []
  // SQLite skips a vertical tab that follows other whitespace.
  const tokens = tokensOf(sql).filter(({ word }) => word !== "\v")
  if (hasTclParameter(tokens)) return mentions.map((name) => name.toLowerCase()).filter(isInternal)
  // Skip a view without a `USING` or `NATURAL` join: SQLite reports its reads when a statement uses the view.
  if (!joinsByName(tokens) && tokens[0]?.word === "create" && tokens[1]?.word === "view") return []
  return sourcesOf(tokens).filter(isInternal)
}

/** Returns the reason to keep a statement out of the log, if it reads a table that differs between nodes. */
export const localReadDenial = (sql: string): string | undefined =>
  internalSources(sql).map(tableDenial).find((denial) => denial !== undefined)
