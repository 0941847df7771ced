/**
 * Recognizes expressions that compute the same value in format version 1 as in later versions, for every row. The rules
 * are conservative. They decide the outcome of a logged upgrade, so changing them needs a new format version.
 *
 * `unixepoch()` returns a `REAL` in version 1, and an `INTEGER` afterwards. Three other functions differ only for
 * unusual arguments: `strftime` for an integer format, `log` for non-numeric text, and `pow` for ±1 raised to infinity
 * or NULL raised to 0.
 */
import { listAt, type Token, unquoted } from "../../../../statements/parsing/scanner.ts"

type Tokens = ReadonlyArray<Token>

/** The limit on nested parentheses. A deeper expression counts as unstable. */
const maxDepth = 32

/** The limits that keep a sum below 2^53, where `REAL` arithmetic is exact. */
const maxTerms = 16
const smallConstant = /^\d[\d*]{0,13}$/
const smallFactor = /^(?:\*(?:[1-9]\d{0,2}|1000))?$/

const comparisons = ["=", "<", ">", "!", "is", "not", "between", "and"]

const wordsOf = (tokens: Tokens): string => tokens.map(({ word }) => word).join("")

const isCall = (tokens: Tokens, at: number, name: string): boolean =>
  unquoted(tokens[at]) === name && tokens[at + 1]?.word === "("

/** Splits at the separators that are outside parentheses. */
const split = (tokens: Tokens, separators: ReadonlyArray<string>): ReadonlyArray<Tokens> => {
  const parts: Array<Tokens> = []
  let depth = 0
  let start = 0
  for (const [at, { word }] of tokens.entries()) {
    depth += Number(word === "(") - Number(word === ")")
    if (depth > 0 || !separators.includes(word)) continue
    parts.push(tokens.slice(start, at))
    start = at + 1
  }
  return [...parts, tokens.slice(start)]
}

const isParenthesized = (tokens: Tokens): boolean =>
  tokens[0]?.word === "(" && listAt(tokens, 0).close === tokens.length - 1

const isCast = (tokens: Tokens, ...types: ReadonlyArray<string>): boolean =>
  tokens[0]?.word === "cast" && isParenthesized(tokens.slice(1)) && tokens.at(-3)?.word === "as" &&
  types.includes(tokens.at(-2)?.word ?? "")

const callsEpoch = (tokens: Tokens): boolean => tokens.some((_, at) => isCall(tokens, at, "unixepoch"))

const isFiniteConstant = (tokens: Tokens): boolean =>
  /^[-+*/.()\d]{1,40}$/.test(wordsOf(tokens).replace(/(?<=\d)e[-+]?\d\d?(?!\d)/, ""))

const isExactTerm = (term: Tokens): boolean =>
  isCall(term, 0, "unixepoch")
    ? !callsEpoch(term.slice(1)) && smallFactor.test(wordsOf(term.slice(listAt(term, 1).close + 1)))
    : smallConstant.test(wordsOf(term))

/**
 * Whether the expression is a sum of `unixepoch()` calls and constants. Such a sum changes its type after version 1,
 * but not its value.
 */
export const isExactSum = (tokens: Tokens): boolean => {
  const terms = split(isParenthesized(tokens) ? tokens.slice(1, -1) : tokens, ["+", "-"])
  return terms.length <= maxTerms && terms.every(isExactTerm)
}

/** Whether a sum is divided by a `REAL` literal, as in `(unixepoch(b) - unixepoch(a)) / 60.0`. */
const isRealDivision = (tokens: Tokens): boolean => {
  const [dividend = [], divisor = [], ...rest] = split(tokens, ["/"])
  return rest.length === 0 && isExactSum(dividend) && /^\d+\.\d*$/.test(wordsOf(divisor))
}

const isNumericComparison = (tokens: Tokens, columns: ReadonlyArray<string>): boolean => {
  // An operator of several tokens, such as `<=`, leaves empty operands.
  const operands = split(tokens, comparisons)
  const isNumeric = (operand: Tokens) =>
    operand.length === 0 || isExactSum(operand) || isFiniteConstant(operand) || wordsOf(operand) === "null" ||
    operand.length === 1 && columns.includes(unquoted(operand[0]))
  const hasArrow = wordsOf(tokens).includes("->")
  return !hasArrow && operands.length > 1 && operands.at(-1)?.length !== 0 && operands.every(isNumeric)
}

/**
 * Whether the result is independent of the type that `unixepoch()` returns. The expression may compare that call with
 * `columns`, which must not have `TEXT` affinity: such a column would be compared with `'1.0'` in version 1, and `'1'`
 * afterwards.
 */
export const ignoresEpochType = (tokens: Tokens, columns: ReadonlyArray<string>, depth = 0): boolean => {
  if (!callsEpoch(tokens)) return true
  if (depth > maxDepth) return false
  const isStable = (part: Tokens) => ignoresEpochType(part, columns, depth + 1)
  const and = split(tokens, ["between"]).length > 1 ? [] : ["and"]
  const parts = split(tokens, [...and, "or", "case", "when", "then", "else"])
  if (parts.length > 1) return parts.every(isStable)
  if (isNumericComparison(tokens, columns) || isRealDivision(tokens)) return true
  for (let at = 0; at < tokens.length; at++) {
    if (isCall(tokens, at, "unixepoch")) return false
    if (tokens[at]?.word !== "(") continue
    const { close, items } = listAt(tokens, at)
    const operand = tokens.slice(at + 1, close - 2)
    const isConverted = at > 0 && isCast(tokens.slice(at - 1, close + 1), "real", "integer", "int")
    // If the operand of the cast is a single call, only the call's arguments can be unstable.
    const inner = isCall(operand, 0, "unixepoch") && isParenthesized(operand.slice(1)) ? operand.slice(1) : operand
    if (!(isConverted ? isExactSum(operand) || isStable(inner) : items.every(isStable))) return false
    at = close
  }
  return true
}

export const epochRewrite = "replace unixepoch(...) with CAST(unixepoch(...) AS REAL)"

const isLiteralOtherThan = (tokens: Tokens, magnitude: number): boolean =>
  isFiniteConstant(tokens) && Math.abs(Math.abs(Number(wordsOf(tokens))) - magnitude) > 1e-9

/** The exponent that the warning recommends. It is never 0 or infinite. */
const guarded = (cast: string): string => `nullif(min(max(${cast}, -1e308), 1e308), 0)`

const isGuarded = (exponent: Tokens): boolean => {
  const start = exponent.findIndex(({ word }) => word === "cast")
  const cast = start < 0 ? [] : exponent.slice(start, listAt(exponent, start + 1).close + 1)
  return isCast(cast, "real") && wordsOf(exponent).replaceAll(" ", "") === guarded(wordsOf(cast)).replaceAll(" ", "")
}

const sameValue = "which gives the same value for finite numbers"

const rewriteOfCall = (name: string, [first = [], second]: ReadonlyArray<Tokens>): ReadonlyArray<string> => {
  if (second === undefined) return []
  if (name === "strftime") {
    const isText = first.length === 1 && wordsOf(first).startsWith("'") || isCast(first, "text")
    return isText ? [] : ["replace strftime(f, ...) with strftime(CAST(f AS TEXT), ...)"]
  }
  if (name === "log") {
    return isFiniteConstant(second) || isCast(second, "real")
      ? []
      : [`replace log(b, x) with log(b, CAST(x AS REAL)), ${sameValue}`]
  }
  const isSafe = isLiteralOtherThan(first, 1) || isLiteralOtherThan(second, 0) || isGuarded(second)
  return isSafe
    ? []
    : [`replace ${name}(x, y) with iif((y) = 0, 1.0, pow(x, ${guarded("CAST(y AS REAL)")})), ${sameValue}`]
}

/** Returns advice for each call that may receive an unusual argument. */
export const argumentRewrites = (tokens: Tokens): ReadonlyArray<string> =>
  tokens.flatMap((_, at) => {
    const name = ["strftime", "log", "pow", "power"].find((name) => isCall(tokens, at, name))
    return name === undefined ? [] : rewriteOfCall(name, listAt(tokens, at + 1).items)
  })
