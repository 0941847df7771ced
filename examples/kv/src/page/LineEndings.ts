/** Preserves a value's line endings, which `<textarea>` normalizes to line feeds. */
const anyEnd = /\r\n|\r|\n/g

/** Restores the line endings of `original` in the edited value. */
export const restore = (original: string, edited: string): string => {
  const ends = original.match(anyEnd) ?? []
  const before = original.split(anyEnd)
  const after = edited.split("\n")
  const added = after.length - before.length
  // Lines after an edit are shifted by the number of added lines. An added line takes the previous line's ending.
  const change = after.findIndex((line, i) => line !== before[i])
  const endOf = (i: number): string => {
    const found = change < 0 || i < change ? i : Math.max(i - added, change - 1, 0)
    return ends[Math.min(found, ends.length - 1)] ?? "\n"
  }
  return after.map((line, i) => i === after.length - 1 ? line : line + endOf(i)).join("")
}
