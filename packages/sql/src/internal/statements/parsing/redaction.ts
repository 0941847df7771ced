/**
 * Removes the values from a statement's SQL, for logs.
 *
 * Only SQLite can tell a name from a value. In invalid SQL, any word may be a misquoted value. In DDL and pragmas, a
 * string value may be written like a name. Such statements are reduced to an `outline`.
 */
import { scan } from "./scanner.ts"

/** The maximum length of the redacted SQL, and how much of the original is scanned, in UTF-16 code units. */
export const maxLength = 256
export const maxScanned = 8192

const ellipsis = "…"

/** A string, a blob, a number or a boolean. A number includes any characters that are attached to it. */
const literal = /x?(?:'[^']*'?)+|\.?\d(?:e[+-]|[\w.$\u0080-\uffff])*|(?:true|false)(?![\w$\u0080-\uffff])/iy

/** The offset after the literal that starts at `start`. Undefined if none starts there. */
const endOfLiteral = (sql: string, start: number): number | undefined => {
  literal.lastIndex = start
  return literal.test(sql) ? literal.lastIndex : undefined
}

/** Control characters, line separators, invisible formatting and unpaired surrogates. */
const unprintable = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu

/** Shortens a string to `max` code units, and replaces the characters that could forge or hide a part of a log line. */
export const printable = (text: string, max: number = maxLength): string =>
  (text.length > max ? `${text.slice(0, max - 1)}${ellipsis}` : text).replaceAll(unprintable, "\ufffd")

/** The part of the SQL to scan. It ends at the first NUL, where SQLite stops reading. */
const startOf = (sql: string): string => sql.slice(0, maxScanned).split("\0", 1)[0] ?? ""

/** In these statement types, every name must resolve. If SQLite accepts the statement, no name is a misquoted value. */
const resolved = new Set(["select", "values", "with", "insert", "replace", "update", "delete"])

const beforeName = new Set(["from", "into", "update", "table", "index", "view", "trigger", "pragma"])

const keywords = new Set([
  ...resolved,
  ...beforeName,
  ..."create alter drop unique virtual if not exists or ignore abort fail".split(" "),
  ..."explain analyze reindex vacuum savepoint release rollback".split(" ")
])

/** Returns the keywords up to the first table or index name, such as `SELECT … FROM accounts …`. */
export const outline = (sql: string): string => {
  const text = startOf(sql)
  const words: Array<string> = []
  let isNameNext = false
  let isDone = false
  let previous = ""
  for (const { end, start, word } of scan(text)) {
    // Stop at the first string, because its end is unknown if the quotes are unbalanced.
    isDone ||= word.startsWith("'")
    const isKeyword: boolean = !isDone && keywords.has(word) && previous !== "distinct"
    const isName: boolean = !isDone && !isKeyword && isNameNext && /^["`[a-z_\u0080-\uffff]/.test(word)
    if (isKeyword || isName) words.push(isKeyword ? word.toUpperCase() : text.slice(start, end))
    else if (words.at(-1) !== ellipsis) words.push(ellipsis)
    if (isDone) break
    isNameNext = isKeyword && (isNameNext || beforeName.has(word))
    isDone = isName
    previous = word
  }
  return printable(words.join(" "))
}

/** Removes comments, and replaces each literal with `?`. SQLite must have accepted the statement. */
export const redact = (sql: string): string => {
  const text = startOf(sql)
  if (!resolved.has(scan(text).next().value?.word ?? "")) return outline(sql)
  let result = ""
  let done = 0
  for (const { end, start } of scan(text)) {
    if (start < done) continue
    const afterLiteral = endOfLiteral(text, start)
    if (start > done && result !== "") result += " "
    result += afterLiteral === undefined ? text.slice(start, end) : "?"
    done = afterLiteral ?? end
  }
  if (sql.length > maxScanned) result += ellipsis
  return printable(result.replaceAll(/\?(?:, ?\?){3,}/g, `?, ${ellipsis}`))
}
