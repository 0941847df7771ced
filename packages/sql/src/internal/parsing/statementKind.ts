/** Classifies a statement by its SQL. The authorizer is the backstop: it rejects a `read` that would write. */
import { tokenize } from "./tokenizer.ts"

/**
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

/** Classifies by the keyword after a `WITH` clause. It must follow `)`, because a CTE may be named `values`. */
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

const find = (sql: string): StatementKind => {
  const tokens = tokenize(sql)
  const { value: word = "" } = tokens.next()
  if (word === "with") return afterWith(tokens)
  if (word !== "pragma") return kinds[word] ?? "schema"
  const rest = [...tokens]
  return rest.includes("=") || rest.includes("(") && rest.some((token) => isStored.test(token)) ? "schema" : "read"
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
