/** Count and size limits for batching items into one queue, write, message, request or response. */

export interface Limits {
  readonly count: number
  /** The maximum total size in bytes. A single item may exceed it. */
  readonly bytes: number
}

/**
 * Whether a batch can take another item of `size` bytes. `count` and `bytes` are the batch's current totals. The new
 * item counts as `weight` items.
 */
export const hasCapacity = (limits: Limits, count: number, bytes: number, size: number, weight = 1): boolean =>
  count === 0 || (count + weight <= limits.count && (bytes === 0 || bytes + size <= limits.bytes))

const one = (): number => 1

/** Returns the length of the longest prefix that fits in one batch: at least 1, unless `items` is empty. */
export const countFitting = <A>(
  items: ReadonlyArray<A>,
  limits: Limits,
  sizeOf: (item: A, index: number) => number,
  countOf: (item: A) => number = one
): number => {
  let count = 0
  let bytes = 0
  let index = 0
  for (const item of items) {
    const size = sizeOf(item, index)
    const weight = countOf(item)
    if (!hasCapacity(limits, count, bytes, size, weight)) break
    count += weight
    bytes += size
    index++
  }
  return index
}

/** Returns the longest prefix that fits in one batch: at least one item, unless `items` is empty. */
export const fitting = <A>(items: ReadonlyArray<A>, limits: Limits, sizeOf: (item: A) => number): ReadonlyArray<A> => {
  const count = countFitting(items, limits, sizeOf)
  return count === items.length ? items : items.slice(0, count)
}
