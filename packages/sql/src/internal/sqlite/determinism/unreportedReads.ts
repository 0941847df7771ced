/**
 * Finds reads of internal and node-local tables in SQL text. SQLite does not call the authorizer for a table that
 * `INSERT INTO a SELECT * FROM b` copies whole (the transfer optimization), or that only a `USING` or `NATURAL` join
 * reads.
 */
import { type Token, tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import { localTables, ownTable, tableDenial } from "./authorizer.ts"

const mention = new RegExp(`(?:${[...localTables].join("|")})\\w*`, "gi")

/** After these tokens, commas no longer separate tables. SQLite accepts none of them as an unquoted name. */
const otherClauses = new Set(["select", "values", "where", "group", "order", "limit", "set", "returning", ";"])

/**
 * Whether a `FROM` clause starts here. Excludes `IS DISTINCT FROM`. Also excludes `DELETE FROM`, because SQLite reports
 * that table to the authorizer.
 */
const startsFrom = (tokens: ReadonlyArray<Token>, at: number): boolean =>
  tokens[at]?.word === "from" && !/^(?:delete|distinct)$/.test(tokens[at - 1]?.word ?? "")

/** The table names in all `FROM` clauses. String literals count, because SQLite accepts them as table names. */
const sourcesOf = (tokens: ReadonlyArray<Token>): ReadonlyArray<string> => {
  const names: Array<string> = []
  /** The value of `isInFrom` before each open parenthesis. */
  const outer: Array<boolean> = []
  let isInFrom = false
  let expectsTable = false
  for (const [at, token] of tokens.entries()) {
    const { word } = token
    if (word === "join" || startsFrom(tokens, at)) isInFrom = expectsTable = true
    else if (otherClauses.has(word)) isInFrom = expectsTable = false
    else if (word === ",") expectsTable = isInFrom
    else if (word === ")") isInFrom = outer.pop() ?? false
    else if (word === "(") {
      outer.push(isInFrom)
      isInFrom = expectsTable
    } else if (expectsTable && word !== "." && tokens[at + 1]?.word !== ".") {
      names.push(unquoted(token))
      expectsTable = false
    }
  }
  return names
}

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
  const joinsByName = tokens.some(({ word }) => word === "using" || word === "natural")
  // Skip a view without a `USING` or `NATURAL` join: SQLite reports its reads when a statement uses the view.
  if (!joinsByName && tokens[0]?.word === "create" && tokens[1]?.word === "view") return []
  return sourcesOf(tokens).filter(isInternal)
}

/** Returns the reason to keep a statement out of the log, if it reads a table that differs between nodes. */
export const localReadDenial = (sql: string): string | undefined =>
  internalSources(sql).map(tableDenial).find((denial) => denial !== undefined)
