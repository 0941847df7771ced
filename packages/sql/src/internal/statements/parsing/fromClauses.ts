/** Finds the tables of `FROM` clauses in SQL text, for the reads that SQLite does not report to the authorizer. */
import { type Token, unquoted } from "./scanner.ts"

/** After these tokens, commas no longer separate tables. SQLite accepts none of them as an unquoted name. */
const otherClauses = new Set(["select", "values", "where", "group", "order", "limit", "set", "returning", ";"])

/**
 * Whether a `FROM` clause starts here. Excludes `IS DISTINCT FROM`. Also excludes `DELETE FROM`, because SQLite reports
 * that table to the authorizer.
 */
const startsFrom = (tokens: ReadonlyArray<Token>, at: number): boolean =>
  tokens[at]?.word === "from" && !/^(?:delete|distinct)$/.test(tokens[at - 1]?.word ?? "")

/** The table names in all `FROM` clauses. String literals count, because SQLite accepts them as table names. */
export const sourcesOf = (tokens: ReadonlyArray<Token>): ReadonlyArray<string> => {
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

/** Whether there may be a `USING` or `NATURAL` join. SQLite does not report the columns that such a join compares. */
export const joinsByName = (tokens: ReadonlyArray<Token>): boolean =>
  tokens.some(({ word }) => word === "using" || word === "natural")
