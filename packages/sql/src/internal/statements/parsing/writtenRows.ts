/** Tells from a write's text and parameters which rows it selects, and what it assigns to them. */
import * as Text from "effect-raft/shared/Text"
import type { Request, Value } from "../protocol/statement.ts"
import { listAt, literal, textOf, type Token, tokensOf, unquoted } from "./scanner.ts"

type Tokens = ReadonlyArray<Token>

/** The parts of a write. A literal stands in place of each parameter. */
export interface Clauses {
  readonly tokens: Tokens
  readonly isInsert: boolean
  /** The expression for each column after `SET`. */
  readonly assignments: ReadonlyMap<string, Tokens>
  /** The terms that `AND` joins after `WHERE`. */
  readonly conditions: ReadonlyArray<Tokens>
  /** The value of each column that has a condition such as `id = 1`. */
  readonly equalities: ReadonlyMap<string, string>
}

/** A table's columns in order, and its unique keys, all in lower case. */
export interface TableKeys {
  readonly columns: ReadonlyArray<string>
  readonly keys: ReadonlyArray<ReadonlyArray<string>>
}

export const spell = (tokens: Tokens = []): string => tokens.map(({ word }) => word).join(" ")

const literalOf = (value: Value | undefined): string => {
  if (Text.isBytes(value)) return literal(Buffer.from(value).toString("hex"))
  return typeof value === "string" ? literal(value) : String(value ?? null)
}

const isValue = ({ word }: Token) => /^(?:['\d.-]|(?:true|false)$)/.test(word)

/** Inlines the parameters, restores the case of strings, and drops each qualifier other than `excluded`. */
const normalized = (sql: string, params: ReadonlyArray<Value>): Tokens => {
  const tokens = tokensOf(sql)
  const numbers = new Map<string, number>()
  let highest = 0
  const isQualifier = (at: number, token = tokens[at]) =>
    token !== undefined && tokens[at + 1]?.word === "." && /^[^\d=<>(,+*/-]/.test(token.word) &&
    unquoted(token) !== "excluded"
  return tokens.filter(({ word }, at) => word !== ";" && !isQualifier(at) && !isQualifier(at - 1)).map((token) => {
    const { word } = token
    if (word.startsWith("'")) return { ...token, word: textOf(sql, [token]) }
    if (!/^[?:@$]/.test(word)) return token
    const number = /^\?\d/.test(word) ? Number(word.slice(1)) : numbers.get(word) ?? highest + 1
    if (word !== "?") numbers.set(word, number)
    highest = Math.max(highest, number)
    return { ...token, word: literalOf(params[number - 1]) }
  })
}

/** Splits at the separators that are outside parentheses. */
const split = (tokens: Tokens = [], ...separators: ReadonlyArray<string>): ReadonlyArray<Tokens> => {
  const parts: Array<Array<Token>> = [[]]
  let depth = 0
  for (const token of tokens) {
    depth += Number(token.word === "(") - Number(token.word === ")")
    if (depth === 0 && separators.includes(token.word)) parts.push([])
    else parts.at(-1)?.push(token)
  }
  return parts
}

const clauseOf = (tokens: Tokens, keyword: string): Tokens =>
  split(split(tokens, keyword)[1], "where", "on", "returning")[0] ?? []

const termsOf = (condition: Tokens): ReadonlyArray<Tokens> => {
  const isWrapped = condition[0]?.word === "(" && listAt(condition, 0).close === condition.length - 1
  if (isWrapped) return termsOf(condition.slice(1, -1))
  const terms = split(condition, "and")
  return terms.length === 1 || split(condition, "or").length > 1 ? [condition] : terms.flatMap(termsOf)
}

export const clausesOf = ({ params, sql }: Pick<Request, "params" | "sql">): Clauses => {
  const tokens = normalized(sql, params)
  const conditions = termsOf(clauseOf(tokens, "where"))
  const assignments = split(clauseOf(tokens, "set"), ",").filter((each) => each.length > 0)
  const equalities = conditions.filter((term) => term[1]?.word === "=" && term.slice(2).every(isValue))
  return {
    tokens,
    isInsert: tokens.some(({ word }) => word === "into"),
    assignments: new Map(assignments.map((each) => [unquoted(each[0]), each.slice(2)])),
    conditions,
    equalities: new Map(equalities.map((term) => [unquoted(term[0]), spell(term.slice(2))]))
  }
}

/** The value in a condition such as `expires < 100`. */
const upperBoundOf = (term: Tokens): string | undefined => {
  const value = term.slice(term[2]?.word === "=" ? 3 : 2)
  return term[1]?.word === "<" && value.every(isValue) ? spell(value) : undefined
}

/**
 * The columns that the write both tests and assigns, as when it takes a free lock. `SET seen = 5 WHERE seen < 5` does
 * not count, because it does not keep out a later value.
 */
export const testedColumnsOf = ({ assignments, conditions }: Clauses): ReadonlyArray<string> => {
  const keepsMaximum = ([column, operator, ...value]: Tokens) =>
    operator?.word === "<" && spell(value).replace(/^= /, "") === spell(assignments.get(unquoted(column)))
  return conditions.filter((term) => !split(term, "or").some(keepsMaximum)).flat()
    .filter((token) => !isValue(token)).map(unquoted).filter((name) => assignments.has(name))
}

/** Whether an upper bound has fallen, so that `later` may select fewer rows. */
export const narrows = (earlier: Clauses, later: Clauses): boolean =>
  earlier.conditions.some((term, at) => {
    const before = upperBoundOf(term)
    const after = upperBoundOf(later.conditions[at] ?? [])
    if (before === undefined || after === undefined) return false
    const numberOf = (text: string) => Number(text.replaceAll(" ", ""))
    return before.startsWith("'") ? after < before : numberOf(after) < numberOf(before)
  })

/** An expression with one of these words may yield another key each time. */
const generates = /^(?:null|random\w*|current_\w+|unixepoch|julianday|datetime|strftime)$/

const keyOf = (values: ReadonlyMap<string, string>, keys: TableKeys["keys"]): string | undefined =>
  keys.find((key) => key.every((column) => values.has(column)))
    ?.map((column) => `${column} = ${values.get(column)}`).join(" and ")

const insertedKeysOf = (tokens: Tokens, table: TableKeys): string | undefined => {
  const [head = []] = split(tokens, "values")
  const open = head.findIndex(({ word }) => word === "(")
  const columns = open < 0 ? table.columns : listAt(head, open).items.map(([name]) => unquoted(name))
  const [, conflict = []] = split(tokens, "conflict")
  const target = conflict[0]?.word === "(" ? listAt(conflict, 0).items.flat().map(unquoted) : []
  const targetKey = table.columns.filter((column) => target.includes(column))
  const rows = split(clauseOf(tokens, "values"), ",").map((row) => {
    const given = listAt(row, 0).items.flatMap((value, at) =>
      value.some(({ word }) => generates.test(word)) ? [] : [[columns[at] ?? "", spell(value)] as const]
    )
    return keyOf(new Map(given), targetKey.length > 0 ? [targetKey] : table.keys)
  })
  return rows.includes(undefined) ? undefined : rows.join(" or ")
}

/**
 * A text that is equal for two writes to the same rows: their keys, or else the conditions without upper bounds. It is
 * undefined for an insert that states no key, because each execution may add a row.
 */
export const rowsOf = ({ conditions, equalities, isInsert, tokens }: Clauses, table: TableKeys): string | undefined => {
  if (isInsert) return insertedKeysOf(tokens, table)
  return keyOf(equalities, table.keys) ??
    conditions.map((term) => spell(upperBoundOf(term) === undefined ? term : term.slice(0, 2))).join(" and ")
}

/** How an assignment such as `n = n + 1` moves its column. */
export const directionOf = (column: string, value: Tokens): "up" | "down" | "toggle" | "other" => {
  const formula = value.map((token) => unquoted(token) === column ? "@" : token.word).join("")
  if (/^@\+[\d.]+$/.test(formula)) return "up"
  if (/^@\+?-[\d.]+$/.test(formula)) return "down"
  return /^(?:not|\d*-)@$/.test(formula) ? "toggle" : "other"
}
