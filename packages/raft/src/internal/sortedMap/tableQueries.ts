/** Reads of a table's indexes. `Table.ts` adds the types of their names and keys. */
import * as Btree from "./btree.ts"
import { compare, endOf, type Key, max, min } from "./keyOrder.ts"
import { checkRange, type Range, SortedMap, within } from "./sortedMap.ts"
import type { Table } from "./table.ts"
import { type Position, positionOf, type Tree } from "./tableIndex.ts"

export type AnyTable = Table<Key, unknown, unknown, unknown>

const treeOf = (table: AnyTable, name: string): Tree<Key> => {
  const found = table.indexed().find(({ index }) => index.name === name)
  if (found === undefined) throw new TypeError(`the table has no index ${name}`)
  return found.tree
}

const positions = (table: AnyTable, name: string, range: Range) => within(new SortedMap(treeOf(table, name)), range)

export const entryOf = ({ root }: AnyTable, key: Key): [Key, unknown] => {
  const entry = Btree.find(root, key)
  if (entry === undefined) throw new TypeError("an index has a row that its table lacks. Index functions must be pure")
  return entry
}

export function* range(table: AnyTable, name: string, part: Range = {}): Generator<[Key, unknown], void> {
  if (Array.isArray(part)) throw new TypeError("a range is an object, as in `{ prefix: [key] }`")
  checkRange(part)
  for (const [, key] of positions(table, name, part)) yield entryOf(table, key)
}

/** A limit of 0 would make no progress, so a loop over pages or expiries would never end. */
const checkLimit = (limit: number): void => {
  if (limit >= 1 && Math.floor(limit) === limit) return
  throw new TypeError(`limit is ${limit}, but must be a positive integer`)
}

export interface PageOptions extends Range {
  readonly limit: number
  readonly cursor?: Position | null | undefined
}

export const page = (table: AnyTable, name: string, { cursor, limit, ...all }: PageOptions) => {
  checkLimit(limit)
  checkRange(all)
  const rest = cursor && (all.isBackwards === true ? { to: min(all.to, cursor) } : { from: max(all.from, cursor) })
  const entries: Array<[Key, unknown]> = []
  let last: Position = []
  for (const [position, key] of positions(table, name, { ...all, ...rest })) {
    if (entries.length === limit) return { entries, next: [...last] }
    if (entries.length === 0 && cursor && compare(position, cursor) === 0) continue
    entries.push(entryOf(table, key))
    last = position
  }
  return { entries, next: null }
}

/** Finds a row whose key in a unique index this row would take. A row may keep a key that it already has. */
export const findConflict = (table: AnyTable, key: Key, row: unknown) => {
  for (const index of table.indexes) {
    const position = index.isUnique ? positionOf(index, key, row) : undefined
    if (position === undefined || Btree.find(treeOf(table, index.name), position) !== undefined) continue
    for (const [taken, other] of positions(table, index.name, { prefix: position.slice(0, -1) })) {
      if (taken.length === position.length) return { index: index.name, key: other }
    }
  }
  return undefined
}

export const due = (table: AnyTable, name: string): number => {
  const time = treeOf(table, name).keys[0]?.[0]
  return typeof time === "number" && !Number.isNaN(time) ? time : Number.POSITIVE_INFINITY
}

export interface ExpiryOptions {
  /** The rows whose time is at or before this one have expired. */
  readonly now: number
  /**
   * The maximum number of rows, earliest first. With a limit, handlers can see expired rows, and must compare their
   * time with `now`. Changing it is an edit of `onDue`. Default: all expired rows.
   */
  readonly limit?: number | undefined
}

export const expiredKeys = (table: AnyTable, name: string, { limit = Infinity, now }: ExpiryOptions): Array<Key> => {
  checkLimit(limit)
  // NaN sorts after every time, so it would expire all rows.
  if (typeof now !== "number" || Number.isNaN(now)) throw new TypeError(`now is ${now}, but must be a number`)
  const tree = treeOf(table, name)
  const count = Math.min(limit, Btree.rankOf(tree, endOf([now])))
  const keys: Array<Key> = []
  for (const { values } of Btree.leaves(tree, undefined, false)) if (keys.push(...values) >= count) break
  return keys.slice(0, count)
}
