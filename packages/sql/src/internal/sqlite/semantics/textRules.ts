/** The rules that reject a statement by its SQL, before SQLite compiles it. */
import { tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import { firstWords, isExplain, kindOf, memoize } from "../../statements/parsing/statementKind.ts"
import { isEmpty } from "../../statements/parsing/tokenizer.ts"
import { isTableFromQuery } from "./dateExpressions.ts"
import { schemaDenial } from "./unsupportedSchema.ts"

/** `EXPLAIN` output includes the schema version and how often the connection has loaded the schema. */
export const explainDenial =
  "EXPLAIN output differs between nodes: use EXPLAIN QUERY PLAN, or run it outside a transaction"

export const emptyDenial = "the SQL string has no statement"

/** Whether the SQL may be the `EXPLAIN` of a write, which resets `changes()` to 0. */
export const explainsWrite = memoize((sql) => isExplain(sql) && /\b(?:delete|insert|replace|update)\b/i.test(sql))

export const counterDenial = (name: string): string =>
  `${name}() works only within a transaction or a batch: use RETURNING or .raw`

/**
 * Returns `last_insert_rowid` or `changes` if a statement with a CTE calls that function. The authorizer cannot
 * distinguish a call in a CTE from a call in a trigger, where it is allowed.
 */
export const counterIn = (sql: string): string | undefined => {
  if (!/last_insert_rowid|changes/i.test(sql) || !/\bwith\b/i.test(sql)) return undefined
  const tokens = tokensOf(sql)
  if (kindOf(sql) === "schema" && !isTableFromQuery(tokens)) return undefined
  return tokens.filter((_, at) =>
    tokens[at + 1]?.word === "(" && /^(?:[)*]|all|distinct)$/.test(tokens[at + 2]?.word ?? "")
  )
    .map(unquoted).find((name) => name === "last_insert_rowid" || name === "changes")
}

const denialOf = (sql: string, source: "log" | "query"): string | undefined => {
  if (kindOf(sql) !== "schema") {
    const [first, second] = firstWords(sql)
    return source === "log" && first === "explain" && second !== "query" ? explainDenial : undefined
  }
  // Reject empty SQL here, because in some Node versions it fails as if the database were closed.
  return isEmpty(sql) ? emptyDenial : schemaDenial(sql)
}

/** Throws if the SQL breaks a rule. */
export const rejectText = (sql: string, source: "log" | "query"): void => {
  // Old log entries must replay unchanged, so `member/backend/commandChecks.ts` checks writes for these calls before
  // logging.
  const counter = source === "query" ? counterIn(sql) : undefined
  const denial = counter === undefined ? denialOf(sql, source) : counterDenial(counter)
  if (denial !== undefined) throw new Error(denial)
}
