/**
 * Estimates the byte size of log ranges.
 *
 * Some limits are in bytes, but the engine has no payloads. The driver reports the size of each batch of entries. Marks
 * store the cumulative size at the ends of selected batches, and sizes between marks are interpolated linearly.
 *
 * The gap between two marks is at most one batch, 16 KiB, or 1/16 of the bytes appended after the gap, whichever is
 * largest. The number of marks is therefore logarithmic in the log's size. After a restart, the storage supplies the
 * marks. If it supplies none, existing entries count as 0 bytes.
 *
 * @stability experimental
 */
import type { Index } from "./LogPosition.ts"

/** The cumulative size of all counted entries up to and including `index`. */
export interface Mark {
  readonly index: Index
  readonly bytes: number
}

/** Marks ordered by index. Counting starts at the first mark. */
export type Sizes = ReadonlyArray<Mark>

/** The maximum size of a merged gap, as a fraction of the bytes after the gap. */
const maxRelativeGap = 1 / 16

/** The minimum distance between marks, in bytes. */
const minMarkDistance = 16 * 1024

/** The sizes of a log with no counted entries. */
export const none: Sizes = []

/**
 * The last element of an array. Equivalent to `at(-1)`, which is about 12 times slower until V8 optimizes the caller.
 * The engine calls this several times per step.
 */
export const newest = <A>(list: ReadonlyArray<A>): A | undefined =>
  list.length === 0 ? undefined : list[list.length - 1]

/** The array index of the last mark at or before `index`, or -1 if there is none. */
const findMark = (sizes: Sizes, index: Index): number => {
  let high = sizes.length - 1
  const last = newest(sizes)
  // Common case: `index` is among the latest entries.
  if (last === undefined || last.index <= index) return high
  let low = -1
  while (high - low > 1) {
    const middle = (low + high) >> 1
    const mark = sizes[middle]
    if (mark !== undefined && mark.index <= index) low = middle
    else high = middle
  }
  return low
}

/** The cumulative size up to and including `index`. */
export const upTo = (sizes: Sizes, index: Index): number => {
  const i = findMark(sizes, index)
  const before = i < 0 ? undefined : sizes[i]
  if (before === undefined) return sizes[0]?.bytes ?? 0
  const after = sizes[i + 1]
  if (after === undefined) return before.bytes
  return before.bytes + (after.bytes - before.bytes) * (index - before.index) / (after.index - before.index)
}

/** The size of the entries in (`from`, `to`]. */
export const between = (sizes: Sizes, from: Index, to: Index): number => upTo(sizes, to) - upTo(sizes, from)

/** The size of all counted entries. */
export const total = (sizes: Sizes): number => (newest(sizes)?.bytes ?? 0) - (sizes[0]?.bytes ?? 0)

/** Whether the entries in (`from`, `to`] are larger than `bytes`. */
export const exceed = (sizes: Sizes, from: Index, to: Index, bytes: number): boolean =>
  total(sizes) > bytes && between(sizes, from, to) > bytes

/**
 * The last index of the longest range after `from` that fits in `bytes`, capped at `limit`. The first entry always
 * fits.
 */
export const within = (sizes: Sizes, from: Index, limit: Index, bytes: number): Index => {
  if (limit <= from + 1 || !exceed(sizes, from, limit, bytes)) return limit
  let low = from + 1
  let high = limit
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2)
    if (between(sizes, from, middle) <= bytes) low = middle
    else high = middle
  }
  return low
}

/**
 * Finds a range that ends at entry `to` and has a size of at least `bytes`. Returns the index just before that range,
 * or 0 if the marks cover too few bytes. Both ends are rounded down to a mark, because interpolation is wrong where
 * entry sizes differ. The range thus exceeds `bytes` by at most two gaps.
 */
export const startOfLast = (sizes: Sizes, to: Index, bytes: number): Index => {
  if (bytes === 0) return to
  const end = sizes[findMark(sizes, to)]?.bytes ?? 0
  return sizes.findLast((mark) => end - mark.bytes >= bytes)?.index ?? 0
}

/** Adds the entries in (`last`, `to`], with a total size of `bytes`. */
export const add = (sizes: Sizes, last: Index, to: Index, bytes: number): Sizes => {
  if (bytes === 0) return sizes
  const base: Sizes = sizes.length === 0 ? [{ index: last, bytes: 0 }] : sizes
  const latest = newest(base)
  const before = base.at(-2)
  const mark = { index: to, bytes: upTo(base, last) + bytes }
  const isClose = latest !== undefined && before !== undefined && mark.bytes - before.bytes < minMarkDistance &&
    latest.index <= last
  if (isClose) return base.with(base.length - 1, mark)
  // Entries of unknown size may follow the latest mark. Add a mark, so that the new bytes are not spread over them.
  const start: Sizes = latest !== undefined && latest.index < last ? [{ index: last, bytes: latest.bytes }] : []
  return thin([...base, ...start, mark], mark.bytes)
}

/** Merges adjacent gaps as far as `maxRelativeGap` allows. `end` is the cumulative size at the last mark. */
const thin = (sizes: Sizes, end: number): Sizes => {
  let start = 0
  return sizes.filter((mark, i) => {
    const after = sizes[i + 1]
    const isKept = i === 0 || after === undefined || after.bytes - start > (end - after.bytes) * maxRelativeGap
    if (isKept) start = mark.bytes
    return isKept
  })
}

/** Removes the entries after `index`. */
export const truncateAfter = (sizes: Sizes, index: Index): Sizes => {
  const last = newest(sizes)
  if (last === undefined || last.index <= index) return sizes
  const kept = sizes.filter((mark) => mark.index < index)
  return [...kept, { index, bytes: upTo(sizes, index) }]
}

/** Removes the entries up to `index`. */
export const dropUpTo = (sizes: Sizes, index: Index): Sizes => {
  const oldest = sizes[0]
  if (oldest === undefined || oldest.index >= index) return sizes
  return [{ index, bytes: upTo(sizes, index) }, ...sizes.filter((mark) => mark.index > index)]
}
