/**
 * Format version 1's detection of time-dependent indexes, generated columns and `CHECK` constraints. Old log entries
 * depend on its exact results. Version 2 uses `sqlite/semantics/dateExpressions.ts`.
 */
import { tokenize } from "../../../../statements/parsing/tokenizer.ts"

const isTime = /^(?:date|datetime|time|julianday|unixepoch|strftime|timediff)$/

/** Whether the token at `at` refers to the current time. A date function without a time value defaults to now. */
const isNow = (tokens: ReadonlyArray<string>, at: number): boolean => {
  const [name = "", open, argument, close] = tokens.slice(at, at + 4)
  if (name === "'now'") return true
  return isTime.test(name) && open === "(" && (argument === ")" || name === "strftime" && close === ")")
}

/** Whether the parenthesis at `at` opens the expression of a generated column or a `CHECK`. */
const opensExpression = (tokens: ReadonlyArray<string>, at: number): boolean =>
  (tokens[at - 1] === "as" || tokens[at - 1] === "check") && tokens[at + 1] !== "select"

const tableDependsOnTime = (tokens: ReadonlyArray<string>): boolean => {
  /** The parenthesis depth within the expression of a generated column or a `CHECK`. */
  let depth = 0
  return tokens.some((token, at) => {
    if (token === "(" && (depth > 0 || opensExpression(tokens, at))) depth++
    if (token === ")" && depth > 0) depth--
    return depth > 0 && isNow(tokens, at)
  })
}

/** Whether the statement defines a time-dependent index, generated column or `CHECK`. */
export const dependsOnTime = (sql: string): boolean => {
  const tokens = [...tokenize(sql)]
  const [verb, second, third] = tokens
  if (verb !== "create" && verb !== "alter") return false
  if ([second, third].includes("index")) return tokens.some((_, at) => isNow(tokens, at))
  return second === "table" && tableDependsOnTime(tokens)
}
