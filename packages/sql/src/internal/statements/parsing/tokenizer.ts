/** The tokenizer of format version 1. Old log entries depend on its exact results. Prefer `scanner.ts`. */

/** Matches a comment, a string, a quoted name, a word or any other character. An escaped quote yields two strings. */
const tokenPattern = /--[^\n]*|\/\*[^]*?(?:\*\/|$)|'[^']*'?|"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|\w+|\S/gu

const isComment = (token: string): boolean => token.startsWith("--") || token.startsWith("/*")

/** Yields the lowercased tokens of a statement, without comments and whitespace. */
export function* tokenize(sql: string): Generator<string, void> {
  for (const [token] of sql.matchAll(tokenPattern)) if (!isComment(token)) yield token.toLowerCase()
}

/** Whether the SQL contains no statement. SQLite stops reading at the first NUL. */
export const isEmpty = (sql: string): boolean => {
  for (const token of tokenize(sql.split("\0", 1)[0] ?? "")) if (token !== ";") return false
  return true
}
