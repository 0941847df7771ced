/**
 * Predicts a statement's kind from its SQL, so that a client without a database can route it. The prediction is not
 * trusted: the authorizer rejects a `read` that would change anything, however it is spelled.
 */
import { isAssignment, pragmaOf } from "./pragma.ts"
import { scan, tokensOf } from "./scanner.ts"

/**
 * The kind of a statement.
 *
 * - `read`: changes nothing
 * - `change`: changes rows
 * - `savepoint`: creates, releases or rolls back to a savepoint
 * - `schema`: everything else
 */
export type StatementKind = "read" | "change" | "savepoint" | "schema"

export const kinds: Readonly<Record<string, StatementKind>> = {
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
export const afterWith = (tokens: Iterable<string>): StatementKind => {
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
  const maxEntries = 1000
  const maxLength = 10_000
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

export const firstWords = (sql: string): ReadonlyArray<string> => {
  const words: Array<string> = []
  for (const { word } of scan(sql)) if (word !== ";" && words.push(word) === 2) break
  return words
}

export const isExplain = (sql: string): boolean => firstWords(sql)[0] === "explain"

export const isDrop = (sql: string): boolean => firstWords(sql)[0] === "drop"

export const isDropTable = (sql: string): boolean => firstWords(sql).join(" ") === "drop table"
