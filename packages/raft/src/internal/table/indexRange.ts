/** Reduces the range that a caller requests from an index to two bounds. */
import { endOf, type Key, max, min } from "../sortedMap/keyOrder.ts"
import { checkRange } from "../sortedMap/sortedMap.ts"
import type { Bounds } from "../sortedMap/walk.ts"
import { type Instant, toStored } from "./indexKey.ts"
import type { Position } from "./tableIndex.ts"

export type Bound = ReadonlyArray<Key | Instant>

export interface Range {
  readonly prefix?: Bound | undefined
  readonly startsWith?: string | undefined
  readonly from?: Bound | undefined
  readonly to?: Bound | undefined
  readonly isBackwards?: boolean | undefined
}

const toElement = (part: Key | Instant): Key => {
  const stored = toStored<Key>(part)
  // NaN sorts after every time, so `to` would select all rows.
  if (typeof part === "object" && Number.isNaN(stored)) throw new TypeError("a bound of the range is an invalid date")
  return stored
}

export const toPosition = (bound: Bound): Position => {
  if (!Array.isArray(bound)) throw new TypeError("a bound or a cursor is an array. For a string cursor, use tryPage")
  return bound.map(toElement)
}

export const boundsOf = (range: Range): Bounds => {
  if (Array.isArray(range)) throw new TypeError("a range is an object, as in `{ prefix: [key] }`")
  const { isBackwards = false, startsWith } = range
  const [prefix, from, to] = [range.prefix, range.from, range.to].map((bound) =>
    bound === undefined ? bound : toPosition(bound)
  )
  checkRange({ prefix, from, to })
  const start = prefix ?? []
  if (startsWith === undefined) return { from: from ?? start, to: to ?? endOf(start), isBackwards }
  if (typeof startsWith !== "string") throw new TypeError("`startsWith` must be a string")
  return { from: max(from, [...start, startsWith]), to: min(to, [...start, endOf(startsWith)]), isBackwards }
}

/** The part of a range that follows a position, in the direction of the range. */
export const after = (bounds: Bounds, position: Position): Bounds =>
  bounds.isBackwards
    ? { ...bounds, to: min(bounds.to, position) }
    // `false` is the least key, so nothing lies between the position and this bound.
    : { ...bounds, from: max(bounds.from, [...position, false]) }
