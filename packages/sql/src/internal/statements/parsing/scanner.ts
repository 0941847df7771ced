/** Splits SQL into tokens with SQLite's rules for names, strings, comments and parameters. */

export interface Token {
  /** The token in lower case. A string or a quoted name keeps its quotes, so it never equals a keyword. */
  readonly word: string
  /** The token's offsets in the SQL. */
  readonly start: number
  readonly end: number
}

const pattern = new RegExp(
  [
    // Whitespace, including a byte order mark, and comments.
    String.raw`([ \t\n\f\r\ufeff]+|--[^\n]*|/\*[^]*?(?:\*/|$))`,
    ...["'", "\"", "`"].map((quote) => `(?:${quote}[^${quote}]*${quote}?)+`),
    String.raw`\[[^\]]*\]?`,
    String.raw`\?\d*`,
    String.raw`[:@]?[\w$\u0080-\uffff]+`,
    "[^]"
  ].join("|"),
  "g"
)

/** Yields the tokens of the SQL, without comments and whitespace. */
export function* scan(sql: string): Generator<Token, void> {
  for (const { 0: text, 1: ignored, index } of sql.matchAll(pattern)) {
    if (ignored === undefined) yield { word: text.toLowerCase(), start: index, end: index + text.length }
  }
}

/** The tokens of one statement. SQLite skips leading semicolons, and stops reading at a NUL. */
export const tokensOf = (sql: string): ReadonlyArray<Token> => {
  const tokens = [...scan(sql.split("\0", 1)[0] ?? "")]
  const first = tokens.findIndex(({ word }) => word !== ";")
  return first < 0 ? [] : tokens.slice(first)
}

/** The lowercased name or string that a token stands for, without its quotes. */
export const unquoted = (token: Token | undefined): string => {
  const { word = "" } = token ?? {}
  const [quote = ""] = word
  if (quote === "[") return word.slice(1, -1)
  return /['"`]/.test(quote) ? word.slice(1, -1).replaceAll(quote + quote, quote) : word
}

/** The SQL from the first to the last of these tokens. */
export const textOf = (sql: string, tokens: ReadonlyArray<Token>): string =>
  sql.slice(tokens[0]?.start ?? 0, tokens.at(-1)?.end ?? 0)

/** Converts a name to lower case as SQLite does, which changes only ASCII letters. */
export const foldCase = (name: string): string => name.replace(/[A-Z]/g, (letter) => letter.toLowerCase())

/** The case-folded, unquoted name with which a statement ends, as in `DROP TABLE` or `RELEASE`. */
export const finalNameOf = (sql: string): string => {
  const tokens = tokensOf(sql)
  const last = tokens.find((_, at) => (tokens[at + 1]?.word ?? ";") === ";")
  return unquoted(last && { ...last, word: foldCase(textOf(sql, [last])) })
}

/** Splits the parenthesized list that starts at token `open`. Returns its items and the offset of its `)`. */
export const listAt = (
  tokens: ReadonlyArray<Token>,
  open: number
): { readonly items: ReadonlyArray<ReadonlyArray<Token>>; readonly close: number } => {
  const items: Array<ReadonlyArray<Token>> = []
  let depth = 0
  let start = open + 1
  let at = open + 1
  for (; at < tokens.length; at++) {
    const word = tokens[at]?.word
    if (word === "(") depth++
    if (word === ")" && depth-- === 0) break
    if (word !== "," || depth > 0) continue
    items.push(tokens.slice(start, at))
    start = at + 1
  }
  return { items: at > start ? [...items, tokens.slice(start, at)] : items, close: at }
}

export const quote = (name: string): string => `"${name.replaceAll("\"", "\"\"")}"`

export const literal = (text: string): string => `'${text.replaceAll("'", "''")}'`
