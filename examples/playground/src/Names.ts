/** Abbreviates node IDs so that each fits in its circle and stays unique. */

/** The number of characters that fit. */
const maxLength = 9

/** The length of the names' common prefix. */
const commonPrefixLength = ([first = "", ...others]: ReadonlyArray<string>): number => {
  let count = 0
  while (count < first.length && others.every((name) => name[count] === first[count])) count++
  return count
}

/** The part of a name that fits, from `start`, with an ellipsis where it is truncated. */
const truncate = (name: string, start: number): string => {
  if (name.length <= maxLength) return name
  const from = Math.min(start, name.length - maxLength + 1)
  const isEnd = from + maxLength - 1 >= name.length
  const ellipses = (from > 0 ? 1 : 0) + (isEnd ? 0 : 1)
  return `${from > 0 ? "…" : ""}${name.slice(from, from + maxLength - ellipses).toWellFormed()}${isEnd ? "" : "…"}`
}

/** The display names. They are numbered if no abbreviation distinguishes them. */
export const shorten = (names: ReadonlyArray<string>): ReadonlyArray<string> => {
  const same = commonPrefixLength(names)
  // Keeps as much context before the first difference as possible.
  for (let start = Math.max(0, same - maxLength + 3); start <= same; start++) {
    const short = names.map((name) => truncate(name, start))
    if (new Set(short).size === names.length) return short
  }
  return names.map((name, i) =>
    name.length <= maxLength ? name : `${truncate(name, 0).slice(0, maxLength - 4)}… ${i + 1}`
  )
}
