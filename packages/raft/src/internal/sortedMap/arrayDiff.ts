/**
 * Finds the elements of an array that are absent from a previous version, regardless of position.
 *
 * Most updates change only a few elements, but an insertion or removal shifts all later elements. The diff therefore
 * looks for each element directly after the previous match, and searches the array only if the element is not there.
 */

/** A new element, and the element that it appears to replace. */
export type Change<A> = readonly [before: A | undefined, after: A]

/**
 * Returns the new elements of `after`. Compares with `Object.is` to avoid CPU cache misses: unlike `===`, it does not
 * dereference identical objects.
 */
export const newMembers = <A>(before: ReadonlyArray<A>, after: ReadonlyArray<A>): ReadonlyArray<Change<A>> => {
  const found: Array<Change<A>> = []
  const indexOf = finder(before)
  let expected = 0
  for (const element of after) {
    if (expected >= before.length || !Object.is(before[expected], element)) {
      const index = indexOf(element, expected)
      if (index < 0) found.push([before[expected], element])
      else expected = index
    }
    expected++
  }
  return found
}

/** After this many linear searches, it is cheaper to index the previous array. */
const maxSearches = 8

/** Creates a function that returns an index of an element, or -1. */
export const finder = <A>(array: ReadonlyArray<A>) => {
  let remaining = maxSearches
  let indexes: Map<A, number> | undefined
  return (element: A, expected: number): number => {
    // A primitive beyond the previous array's length is usually new, so skip the search. At worst, an existing value is
    // reported as new.
    if (expected >= array.length && typeof element !== "object") return -1
    if (expected > 0 && array[expected - 1] === element) return expected - 1
    if (remaining-- > 0) return array.indexOf(element)
    indexes ??= new Map(array.map((each, index) => [each, index]))
    return indexes.get(element) ?? -1
  }
}
