/** A comment, a text, a quoted name, a word, or any other character. A doubled quote gives two texts side by side. */
const piece = /--[^\n]*|\/\*[^]*?(?:\*\/|$)|'[^']*'?|"[^"]*"?|`[^`]*`?|\[[^\]]*\]?|\w+|\S/gu

const isComment = (text: string): boolean => text.startsWith("--") || text.startsWith("/*")

/** The parts of a statement in small letters, without comments and white space. */
export function* piecesOf(sql: string): Generator<string, void> {
  for (const [text] of sql.matchAll(piece)) if (!isComment(text)) yield text.toLowerCase()
}

/** Whether SQLite finds no statement in the text. It reads no further than to a zero. */
export const isEmpty = (sql: string): boolean => {
  for (const text of piecesOf(sql.split("\0", 1)[0] ?? "")) if (text !== ";") return false
  return true
}

const beginsTrigger = /^(?:explain (?:query plan )?)?create (?:temp |temporary )?trigger /

/** Whether another statement follows the first one. A trigger has statements of its own, and ends with `; END`. */
export const hasSecondStatement = (sql: string): boolean => {
  const first: Array<string> = []
  let isOver = false
  for (const text of piecesOf(sql)) {
    if (isOver && text !== ";") return true
    if (isOver || text === ";" && first.length === 0) continue
    isOver = text === ";" && (!beginsTrigger.test(first.slice(0, 7).join(" ")) || first.slice(-2).join(" ") === "; end")
    first.push(text)
  }
  return false
}
