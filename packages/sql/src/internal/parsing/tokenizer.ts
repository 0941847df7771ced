/** A minimal SQL tokenizer, sufficient to classify statements. */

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

const triggerPrefix = /^(?:explain (?:query plan )?)?create (?:temp |temporary )?trigger /

/** Whether a second statement follows the first. A trigger contains statements and ends with `; END`. */
export const hasSecondStatement = (sql: string): boolean => {
  const first: Array<string> = []
  let hasEnded = false
  for (const token of tokenize(sql)) {
    if (hasEnded && token !== ";") return true
    if (hasEnded || token === ";" && first.length === 0) continue
    hasEnded = token === ";" &&
      (!triggerPrefix.test(first.slice(0, 7).join(" ")) || first.slice(-2).join(" ") === "; end")
    first.push(token)
  }
  return false
}
