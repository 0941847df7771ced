/** Finds the calls of date functions in a schema definition. */
import { listAt, textOf, type Token, tokensOf, unquoted } from "../../statements/parsing/scanner.ts"
import { dateFunctions, timeArguments } from "../determinism/sqlFunctions.ts"

type Tokens = ReadonlyArray<Token>

export interface DateCall {
  readonly name: string
  readonly args: ReadonlyArray<Tokens>
}

export const dateCalls = (tokens: Tokens): ReadonlyArray<DateCall> =>
  tokens.flatMap((token, at) => {
    // Exclude table names, as in `CREATE TABLE date (…)`.
    const isTable = /^(?:table|exists|references|into|view|\.)$/.test(tokens[at - 1]?.word ?? "")
    const name = unquoted(token)
    const isCall = dateFunctions.includes(name) && tokens[at + 1]?.word === "(" && !isTable
    return isCall ? [{ name, args: listAt(tokens, at + 1).items }] : []
  })

const isLiteral = (argument: Tokens | undefined, pattern: RegExp): boolean =>
  argument?.length === 1 && pattern.test(argument[0]?.word ?? "")

/** Whether the call reads the clock for every row. */
export const readsClock = ({ args, name }: DateCall): boolean =>
  timeArguments(name).some((at) => at === args.length || isLiteral(args[at], /^'(?:now|subsec|subsecond)'$/))

export const usesTimeZone = ({ args, name }: DateCall): boolean =>
  args.slice(Math.max(...timeArguments(name)) + 1).some((each) => isLiteral(each, /^'(?:localtime|utc)'$/))

/** The terms of an index, followed by its `WHERE` condition, which may be empty. */
const indexExpressions = (tokens: Tokens): ReadonlyArray<Tokens> => {
  const { close, items } = listAt(tokens, tokens.findIndex(({ word }) => word === "("))
  const terms = items.map((term) => /^(?:asc|desc)$/.test(term.at(-1)?.word ?? "") ? term.slice(0, -1) : term)
  return [...terms, tokens.slice(close + 2)]
}

const expressionsAfter = (tokens: Tokens, ...keywords: ReadonlyArray<string>): ReadonlyArray<Tokens> =>
  tokens.flatMap(({ word }, at) => {
    const opens = keywords.includes(word) && tokens[at + 1]?.word === "("
    return opens ? listAt(tokens, at + 1).items : []
  })

export const generatedExpressions = (tokens: Tokens): ReadonlyArray<Tokens> => expressionsAfter(tokens, "as")

export const checkExpressions = (tokens: Tokens): ReadonlyArray<Tokens> => expressionsAfter(tokens, "check")

/** Whether the statement is `CREATE TABLE … AS SELECT`. */
export const isTableFromQuery = (tokens: Tokens): boolean =>
  tokens[0]?.word === "create" && tokens[1]?.word === "table" &&
  tokens.find(({ word }) => word === "as" || word === "(")?.word === "as"

/**
 * The expressions of a definition that SQLite requires to depend only on the row: those of an index, a generated column
 * or a `CHECK` constraint.
 */
export const rowExpressions = (tokens: Tokens): ReadonlyArray<Tokens> => {
  const [verb, second, third] = tokens.slice(0, 3).map(({ word }) => word)
  if (verb !== "create" && verb !== "alter") return []
  if (second === "index" || third === "index") return indexExpressions(tokens)
  return second === "table" && !isTableFromQuery(tokens) ? expressionsAfter(tokens, "as", "check") : []
}

/**
 * Builds expressions that make the same date calls as SQLite does when it writes a row to this table or index.
 * Conditions are wrapped in `CASE WHEN`, because `AND` and `OR` do not short-circuit in a result column.
 */
export const dateProbes = (definition: string): ReadonlyArray<string> => {
  const tokens = tokensOf(definition)
  const withDateCalls = (expressions: ReadonlyArray<Tokens>) =>
    expressions.filter((each) => dateCalls(each).length > 0).map((each) => textOf(definition, each))
  if (tokens[1]?.word === "table") {
    const checks = withDateCalls(checkExpressions(tokens)).map((check) => `CASE WHEN NOT (${check}) THEN 1 END`)
    return [...withDateCalls(generatedExpressions(tokens)), ...checks]
  }
  const expressions = rowExpressions(tokens)
  const terms = withDateCalls(expressions.slice(0, -1))
  const condition = expressions.at(-1) ?? []
  if (condition.length === 0) return terms
  const results = terms.length === 0 && dateCalls(condition).length > 0 ? ["1"] : terms
  return results.map((result) => `CASE WHEN ${textOf(definition, condition)} THEN ${result} END`)
}
