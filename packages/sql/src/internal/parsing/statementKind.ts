/**
 * Predicts a statement's kind from its SQL, so that a client without a database can route it. The prediction is not
 * trusted: the authorizer rejects a `read` that would change anything, however it is spelled.
 */
import type { FormatVersion } from "../protocol/statement.ts"
import { isAssignment, pragmaOf } from "./pragma.ts"
import { scan, tokensOf } from "./scanner.ts"
import { tokenize } from "./tokenizer.ts"

/**
 * The kind of a statement.
 *
 * - `read`: changes nothing
 * - `change`: changes rows
 * - `savepoint`: creates, releases or rolls back to a savepoint
 * - `schema`: everything else
 */
export type StatementKind = "read" | "change" | "savepoint" | "schema"

const kinds: Readonly<Record<string, StatementKind>> = {
  select: "read",
  values: "read",
  explain: "read",
  insert: "change",
  replace: "change",
  update: "change",
  delete: "change",
  savepoint: "savepoint",
  release: "savepoint",
  rollback: "savepoint"
}

/**
 * Classifies by the keyword after a `WITH` clause. The keyword must follow `)`, because a CTE may be named `values`.
 */
const afterWith = (tokens: Iterable<string>): StatementKind => {
  let depth = 0
  let before = ""
  for (const token of tokens) {
    if (token === "(") depth++
    else if (token === ")") depth--
    const kind = depth === 0 && before === ")" ? kinds[token] : undefined
    if (kind === "read" || kind === "change") return kind
    before = token
  }
  return "read"
}

/** Pragmas that are stored in the database. A value may follow `=` or be in parentheses. */
const isStored = /^(?:application_id|encoding|user_version)$/

const findInVersion1 = (sql: string): StatementKind => {
  const tokens = tokenize(sql)
  const { value: word = "" } = tokens.next()
  if (word === "with") return afterWith(tokens)
  if (word !== "pragma") return kinds[word] ?? "schema"
  const rest = [...tokens]
  return rest.includes("=") || rest.includes("(") && rest.some((token) => isStored.test(token)) ? "schema" : "read"
}

function* wordsOf(sql: string): Generator<string, void> {
  for (const { word } of scan(sql)) if (word !== ";") yield word
}

const find = (sql: string): StatementKind => {
  const words = wordsOf(sql)
  const { value: word = "" } = words.next()
  if (word === "with") return afterWith(words)
  const pragma = word === "pragma" ? pragmaOf(tokensOf(sql)) : undefined
  if (pragma !== undefined) return isAssignment(pragma) ? "schema" : "read"
  return (Object.hasOwn(kinds, word) ? kinds[word] : undefined) ?? "schema"
}

/** Memoizes a function of a SQL string. Long strings are rare and are not cached. */
export const memoize = <A>(find: (sql: string) => A): (sql: string) => A => {
  const [maxEntries, maxLength] = [1000, 10_000]
  const cache = new Map<string, A>()
  return (sql) => {
    const before = cache.get(sql)
    if (before !== undefined) return before
    const found = find(sql)
    if (cache.size >= maxEntries) cache.clear()
    if (sql.length <= maxLength) cache.set(sql, found)
    return found
  }
}

export const kindOf = memoize(find)

const kindInVersion1 = memoize(findInVersion1)

/** Classifies a statement by the rules of this format version. Version 1 misclassifies some syntax. */
export const kindAt = (version: FormatVersion, sql: string): StatementKind =>
  version === 1 ? kindInVersion1(sql) : kindOf(sql)
