/**
 * Tells a backlog from a stuck deadline, after a call of `onDue` that has left `due` unchanged.
 *
 * Suppose that 100,000 auctions close at midnight, 500 in each call: `due` returns midnight 200 times. It also does so,
 * forever, if a closed auction stays in its index. Both calls change the state, but only the first consumes something:
 * a collection shrinks, or another row with the same time comes first in an index.
 *
 * The result paces the leader's ticks and raises an alarm. It never affects the state.
 */
import * as Iterable from "effect/Iterable"
import * as Predicate from "effect/Predicate"
import { sizeOf } from "../../schema/values/collectionBuilder.ts"
import { namesOf, valuesOf } from "../../schema/values/fieldNames.ts"
import { isSame, type Key } from "../../sortedMap/keyOrder.ts"
import { SortedMap } from "../../sortedMap/sortedMap.ts"
import { Table } from "../../table/table.ts"
import { firstPosition } from "../../table/tableIndex.ts"

/** The search visits at most this many values of each state, nearest to the root first. */
const maxValues = 2000

/** The first position in each index of a table, or the first key of a sorted map. */
const headsOf = (value: object): ReadonlyArray<Key | undefined> => {
  if (value instanceof Table) return Table.lastIndexed(value).map(({ tree }) => firstPosition(tree))
  return value instanceof SortedMap ? [value.root.keys[0]] : []
}

const timeOf = (head: Key | undefined): number | undefined =>
  typeof head === "object" && typeof head[0] === "number" ? head[0] : undefined

const hasNextHead = (before: object, after: object): boolean => {
  const heads = headsOf(after)
  return headsOf(before).some((head, i) =>
    timeOf(head) !== undefined && timeOf(head) === timeOf(heads[i]) && !isSame(head, heads[i])
  )
}

const childrenOf = (value: object): Iterable<unknown> => Predicate.isIterable(value) ? value : valuesOf(value)

const countChildren = (value: object): number => Predicate.isIterable(value) ? sizeOf(value) : namesOf(value).length

const search = (state: unknown, next: unknown): boolean => {
  const pairs: Array<readonly [unknown, unknown]> = [[state, next]]
  for (const [before, after] of pairs) {
    if (before === after || !Predicate.isObjectOrArray(before) || !Predicate.isObjectOrArray(after)) continue
    const size = countChildren(before)
    const newSize = countChildren(after)
    if (newSize < size || hasNextHead(before, after)) return true
    if (newSize > size || pairs.length + size > maxValues) continue
    pairs.push(...Iterable.take(Iterable.zip(childrenOf(before), childrenOf(after)), size))
  }
  return false
}

/** A state whose getters or index functions throw shows no progress. */
export const hasConsumed = (state: unknown, next: unknown): boolean => {
  try {
    return search(state, next)
  } catch {
    return false
  }
}
