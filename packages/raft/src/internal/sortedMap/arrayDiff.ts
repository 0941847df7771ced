/**
 * Finds the members of an array that were not in an earlier one, wherever they stand.
 *
 * Most changes add, replace or remove a few members, also at the beginning, where all others move up. So this module
 * expects each member right behind the one that it found before, and searches only for those that are not there.
 */

/** A new member, and the one that it seems to replace. */
export type Change<A> = readonly [before: A | undefined, after: A]

/** Unlike `===`, `Object.is` reads nothing of two objects that are the same. Most of them are in the main memory. */
export const newMembers = <A>(before: ReadonlyArray<A>, after: ReadonlyArray<A>): ReadonlyArray<Change<A>> => {
  const found: Array<Change<A>> = []
  const placeOf = finder(before)
  let expected = 0
  for (const member of after) {
    if (expected >= before.length || !Object.is(before[expected], member)) {
      const place = placeOf(member, expected)
      if (place < 0) found.push([before[expected], member])
      else expected = place
    }
    expected++
  }
  return found
}

/** After so many searches through the earlier array, it is cheaper to know the places of all its members. */
const searches = 8

/** Makes the function that returns a place of a member, or -1. */
const finder = <A>(array: ReadonlyArray<A>) => {
  let left = searches
  let places: Map<A, number> | undefined
  return (member: A, expected: number): number => {
    // What follows the end is new in most cases. The caller looks at a text or a number faster than this can search.
    if (expected >= array.length && typeof member !== "object") return -1
    if (expected > 0 && array[expected - 1] === member) return expected - 1
    if (left-- > 0) return array.indexOf(member)
    places ??= new Map(array.map((each, place) => [each, place]))
    return places.get(member) ?? -1
  }
}
