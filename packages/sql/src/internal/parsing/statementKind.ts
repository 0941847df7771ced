/** Tells by the text of a statement what it does. SQLite has the last word: it refuses a read that would write. */
import { piecesOf } from "./tokenizer.ts"

/**
 * - `read`: changes nothing
 * - `change`: changes rows
 * - `savepoint`: marks a place in a transaction, or goes back to it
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

/** The word after the tables that `WITH` defines. Such a table may be called `values`, so the word follows one. */
const afterWith = (pieces: Iterable<string>): StatementKind => {
  let depth = 0
  let before = ""
  for (const text of pieces) {
    if (text === "(") depth++
    else if (text === ")") depth--
    const kind = depth === 0 && before === ")" ? kinds[text] : undefined
    if (kind === "read" || kind === "change") return kind
    before = text
  }
  return "read"
}

/** Settings that are part of the database. A value may stand behind `=` or in parentheses. */
const isStored = /^(?:application_id|encoding|user_version)$/

const find = (sql: string): StatementKind => {
  const pieces = piecesOf(sql)
  const { value: word = "" } = pieces.next()
  if (word === "with") return afterWith(pieces)
  if (word !== "pragma") return kinds[word] ?? "schema"
  const rest = [...pieces]
  return rest.includes("=") || rest.includes("(") && rest.some((text) => isStored.test(text)) ? "schema" : "read"
}

/** Remembers what was found out about the newest texts. Long ones are rare, and are looked at each time. */
export const remembering = <A>(find: (sql: string) => A): (sql: string) => A => {
  const [mostKnown, longest] = [1000, 10_000]
  const known = new Map<string, A>()
  return (sql) => {
    const before = known.get(sql)
    if (before !== undefined) return before
    const found = find(sql)
    if (known.size >= mostKnown) known.clear()
    if (sql.length <= longest) known.set(sql, found)
    return found
  }
}

export const kindOf = remembering(find)
