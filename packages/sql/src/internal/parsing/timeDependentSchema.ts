/**
 * Finds expressions of a schema that depend on the time, although SQLite keeps or checks their values: in an index, a
 * generated column, or a `CHECK`. SQLite refuses them with its own functions for dates. It cannot know this of ours.
 */
import { piecesOf } from "./tokenizer.ts"

const isTime = /^(?:date|datetime|time|julianday|unixepoch|strftime|timediff)$/

/** Whether a part of an expression is the time of the statement. A function without a date takes that of now. */
const isNow = (pieces: ReadonlyArray<string>, at: number): boolean => {
  const [name = "", open, argument, close] = pieces.slice(at, at + 4)
  if (name === "'now'") return true
  return isTime.test(name) && open === "(" && (argument === ")" || name === "strftime" && close === ")")
}

/** Whether the parenthesis at `at` begins the expression of a generated column or of a `CHECK`. */
const isKept = (pieces: ReadonlyArray<string>, at: number): boolean =>
  (pieces[at - 1] === "as" || pieces[at - 1] === "check") && pieces[at + 1] !== "select"

const tableKeepsTime = (pieces: ReadonlyArray<string>): boolean => {
  /** How many parentheses of such an expression are open. */
  let depth = 0
  return pieces.some((piece, at) => {
    if (piece === "(" && (depth > 0 || isKept(pieces, at))) depth++
    if (piece === ")" && depth > 0) depth--
    return depth > 0 && isNow(pieces, at)
  })
}

/** Tells whether the statement would keep a value that depends on the time. */
export const keepsTime = (sql: string): boolean => {
  const pieces = [...piecesOf(sql)]
  const [verb, second, third] = pieces
  if (verb !== "create" && verb !== "alter") return false
  if ([second, third].includes("index")) return pieces.some((_, at) => isNow(pieces, at))
  return second === "table" && tableKeepsTime(pieces)
}
