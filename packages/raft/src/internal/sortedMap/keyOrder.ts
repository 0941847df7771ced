/** The order of the keys of a sorted map. It is the same on every machine and in every language. */

/**
 * A key of a sorted map. Arrays are compared member by member, so `[time, name]` sorts by time, and by name where the
 * times are the same.
 */
export type Key = number | string | bigint | boolean | ReadonlyArray<Key>

/** Returns a negative number if `one` comes before `other`, a positive one if it comes after, and 0 for equal keys. */
export const compare = (one: Key, other: Key): number => {
  if (one === other) return 0
  if (typeof one === "object" && typeof other === "object") return compareArrays(one, other)
  if (typeof one === typeof other) {
    if (one < other) return -1
    if (one > other) return 1
  }
  return compareUnlike(one, other)
}

/** Keys of different types, and NaN, which comes after all numbers. */
const compareUnlike = (one: Key, other: Key): number =>
  kindOf(one) - kindOf(other) || Number(Number.isNaN(one)) - Number(Number.isNaN(other))

const compareArrays = (one: ReadonlyArray<Key>, other: ReadonlyArray<Key>): number => {
  for (const [place, member] of one.entries()) {
    const opposite = other[place]
    if (opposite === undefined) return 1
    const order = compare(member, opposite)
    if (order !== 0) return order
  }
  return one.length - other.length
}

const kinds = ["boolean", "number", "bigint", "string", "object"]

const kindOf = (key: Key): number => {
  const kind = kinds.indexOf(typeof key)
  if (kind >= 0 && key !== null) return kind
  throw new TypeError(
    `a key of a SortedMap is a number, a text, a boolean or an array of these, and not ${String(key)}`
  )
}
