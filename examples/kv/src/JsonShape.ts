/**
 * Limits the depth and value count of a JSON document before it is parsed. `JSON.parse` blocks the event loop for
 * seconds on a few megabytes of nested arrays or distinct keys. Long strings are cheap.
 */

/** No valid request exceeds these limits. Object keys count as values. */
const maxDepth = 16
const maxValues = 10_000

const backslash = "\\".charCodeAt(0)

/** The offset of a string's closing quote. `start` is inside the string and does not follow a backslash. */
const endOfString = (text: string, start: number): number => {
  let from = start
  while (true) {
    // Skips a run of escape sequences.
    while (text.charCodeAt(from) === backslash) from += 2
    const end = text.indexOf("\"", from)
    if (end < 0) return text.length
    let before = end
    while (before > from && text.charCodeAt(before - 1) === backslash) before--
    if ((end - before) % 2 === 0) return end
    from = end + 1
  }
}

/** Describes the limit that `text` exceeds; undefined if it is safe to parse. */
export const violationOf = (text: string): string | undefined => {
  const structure = /["[\]{},]/g
  let depth = 0
  let values = 1
  for (let found = structure.exec(text); found !== null; found = structure.exec(text)) {
    const [token] = found
    if (token === "]" || token === "}") depth--
    else values++
    if (token === "[" || token === "{") depth++
    else if (token === "\"") structure.lastIndex = endOfString(text, structure.lastIndex) + 1
    if (depth > maxDepth) return `more than ${maxDepth} levels`
    if (values > maxValues) return `more than ${maxValues} values`
  }
  return undefined
}
