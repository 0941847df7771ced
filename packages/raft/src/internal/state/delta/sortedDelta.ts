/**
 * The `delta` of two sorted maps. The checksum of a tree is the sum of those of its entries, so any division of both
 * trees into parts gives the same result. This one pairs the nodes that cover the same keys.
 */
import { isBranch, type Leaf, type Node } from "../../sortedMap/btree.ts"
import { compare, type Key } from "../../sortedMap/keyOrder.ts"
import { newEntries } from "../../sortedMap/mapDiff.ts"
import { absent } from "./primitiveDelta.ts"

type AnyNode = Node<Key, unknown>
type AnyLeaf = Leaf<Key, unknown>
type OfEntry = (key: unknown, before: unknown, after: unknown, path: number) => number

/** An update of values keeps the array of keys. */
const ofValues = ({ values: olds }: AnyLeaf, { keys, values }: AnyLeaf, path: number, ofEntry: OfEntry): number => {
  let sum = 0
  for (let index = 0; index < values.length; index++) {
    if (Object.is(olds[index], values[index])) continue
    sum = sum + ofEntry(keys[index], olds[index], values[index], path) | 0
  }
  return sum
}

const ofLeaves = (before: AnyLeaf, after: AnyLeaf, path: number, ofEntry: OfEntry): number => {
  if (before.keys === after.keys) return ofValues(before, after, path, ofEntry)
  let sum = 0
  for (let old = 0, index = 0;;) {
    const oldKey = before.keys[old]
    const key = after.keys[index]
    if (oldKey === undefined && key === undefined) return sum
    const order = Object.is(oldKey, key) ? 0 : oldKey === undefined ? 1 : key === undefined ? -1 : compare(oldKey, key)
    const oldValue = order > 0 ? absent : before.values[old++]
    const value = order < 0 ? absent : after.values[index++]
    if (!Object.is(oldValue, value)) sum = sum + ofEntry(order < 0 ? oldKey : key, oldValue, value, path) | 0
  }
}

/** Handles a split, a merge and a rebuilt tree. */
const ofAnyNodes = (before: AnyNode, after: AnyNode, path: number, ofEntry: OfEntry): number => {
  let sum = 0
  let size = before.size
  for (const [old, [key, value]] of newEntries(before, after)) {
    if (old === undefined) size++
    sum = sum + ofEntry(key, old === undefined ? absent : old[1], value, path) | 0
  }
  if (size === after.size) return sum
  for (const [kept, [key, value]] of newEntries(after, before)) {
    if (kept === undefined) sum = sum + ofEntry(key, value, absent, path) | 0
  }
  return sum
}

/** Whether the children cover the same ranges. The first key is no boundary between them. */
const areAligned = (before: ReadonlyArray<Key>, after: ReadonlyArray<Key>): boolean =>
  before === after ||
  (before.length === after.length && after.every((key, index) => index === 0 || Object.is(key, before[index])))

export const ofTrees = (before: AnyNode, after: AnyNode, path: number, ofEntry: OfEntry): number => {
  if (!isBranch(before) && !isBranch(after)) return ofLeaves(before, after, path, ofEntry)
  if (!isBranch(before) || !isBranch(after) || !areAligned(before.keys, after.keys)) {
    return ofAnyNodes(before, after, path, ofEntry)
  }
  let sum = 0
  for (let index = 0; index < after.children.length; index++) {
    const old = before.children[index]
    const child = after.children[index]
    if (!Object.is(old, child) && old !== undefined && child !== undefined) {
      sum = sum + ofTrees(old, child, path, ofEntry) | 0
    }
  }
  return sum
}
