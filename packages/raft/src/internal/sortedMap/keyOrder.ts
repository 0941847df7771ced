/** The key order of a sorted map. It is deterministic, and independent of machine and locale. */

/** A key of a sorted map. Arrays are compared lexicographically, so `[time, name]` sorts by time and then by name. */
export type Key = number | string | bigint | boolean | ReadonlyArray<Key>

/** Returns a negative number if `one` sorts before `other`, a positive number if after, and 0 if they are equal. */
export const compare = (one: Key, other: Key): number => {
  if (one === other) return 0
  if (typeof one === "object" && typeof other === "object") return compareArrays(one, other)
  if (typeof one === typeof other) {
    if (one < other) return -1
    if (one > other) return 1
  }
  return compareMixed(one, other)
}

/** Compares keys of different types, and NaN, which sorts after all other numbers. */
const compareMixed = (one: Key, other: Key): number =>
  kindOf(one) - kindOf(other) || Number(Number.isNaN(one)) - Number(Number.isNaN(other))

const compareArrays = (one: ReadonlyArray<Key>, other: ReadonlyArray<Key>): number => {
  for (const [index, element] of one.entries()) {
    const opposite = other[index]
    if (opposite === undefined) return 1
    const order = compare(element, opposite)
    if (order !== 0) return order
  }
  return one.length - other.length
}

const kinds = ["boolean", "number", "bigint", "string", "object"]

const kindOf = (key: Key): number => {
  const kind = kinds.indexOf(typeof key)
  if (kind >= 0 && key !== null) return kind
  throw new TypeError(
    `a SortedMap key must be a number, a string, a boolean or an array of these, but got ${String(key)}`
  )
}
