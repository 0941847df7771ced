/** What goes together: into one queue, one write, one message, one request or one response. */

export interface Limits {
  readonly count: number
  /** The bytes of all together, unless a single one has more. */
  readonly bytes: number
}

/**
 * Whether an item of `size` bytes finds room beside others: `count` of them, with so many bytes in all. `more` is how
 * many the item counts for.
 */
export const hasRoom = (limits: Limits, count: number, bytes: number, size: number, more = 1): boolean =>
  count === 0 || (count + more <= limits.count && (bytes === 0 || bytes + size <= limits.bytes))

const one = (): number => 1

/** How many of the first items fit together: at least one, if there is any. */
export const countFitting = <A>(
  items: ReadonlyArray<A>,
  limits: Limits,
  sizeOf: (item: A, place: number) => number,
  countOf: (item: A) => number = one
): number => {
  let count = 0
  let bytes = 0
  let place = 0
  for (const item of items) {
    const size = sizeOf(item, place)
    const more = countOf(item)
    if (!hasRoom(limits, count, bytes, size, more)) break
    count += more
    bytes += size
    place++
  }
  return place
}

/** The first items that fit together: at least one, if there is any. */
export const fitting = <A>(items: ReadonlyArray<A>, limits: Limits, sizeOf: (item: A) => number): ReadonlyArray<A> => {
  const count = countFitting(items, limits, sizeOf)
  return count === items.length ? items : items.slice(0, count)
}
