/**
 * Finds the members of a collection that were not in an earlier one.
 *
 * A `HashMap` has no function for that, and to compare all members takes too long for every command. Two maps share the
 * tree nodes that did not change, so this module compares tree nodes. These are not part of Effect's public API. If
 * another version of Effect changes them, this module finds no new members, and the members are tested only when the
 * next snapshot is written. `changes.test.ts` notices that.
 */
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import { newMembers } from "../../sortedMap/arrayDiff.ts"
import { newEntries } from "../../sortedMap/mapDiff.ts"
import { empty, SortedMap } from "../../sortedMap/sortedMap.ts"
import type { Kind } from "../snapshot/chunkPlan.ts"

/** A new member, and the one that was in its place before, if that is known. Members of maps are pairs. */
type Change = readonly [before: unknown, after: unknown]

/** Returns the new members of `after`; undefined if it is no such collection. */
export const changesOf = (kind: Kind, before: unknown, after: unknown): Iterable<Change> | undefined => {
  switch (kind) {
    case "Array":
      return Array.isArray(after) ? newMembers(Array.isArray(before) ? before : [], after) : undefined
    case "HashMap":
      return HashMap.isHashMap(after) ? inHashMap(HashMap.isHashMap(before) ? before : undefined, after) : undefined
    case "HashSet":
      return HashSet.isHashSet(after) ? inHashSet(HashSet.isHashSet(before) ? before : undefined, after) : undefined
    case "SortedMap":
      return after instanceof SortedMap
        ? newEntries((before instanceof SortedMap ? before : empty()).root, after.root)
        : undefined
    case "ReadonlyMap":
      return after instanceof Map ? inMap(before instanceof Map ? before : new Map(), after) : undefined
    case "ReadonlySet":
      return after instanceof Set ? inSet(before instanceof Set ? before : new Set(), after) : undefined
  }
}

function* inMap(before: ReadonlyMap<unknown, unknown>, after: ReadonlyMap<unknown, unknown>): Generator<Change, void> {
  for (const [key, value] of after) {
    const old = before.get(key)
    if (old !== value || !before.has(key)) yield [[key, old], [key, value]]
  }
}

function* inSet(before: ReadonlySet<unknown>, after: ReadonlySet<unknown>): Generator<Change, void> {
  for (const member of after) if (!before.has(member)) yield [undefined, member]
}

type AnyMap = HashMap.HashMap<unknown, unknown>

const inHashMap = (before: AnyMap | undefined, after: AnyMap): ReadonlyArray<Change> => {
  const changes: Array<Change> = []
  for (const { key, replaced, value } of newLeaves(before, after)) {
    // If another member has moved, the old value is elsewhere.
    const old = before === undefined || replaced !== undefined
      ? replaced?.value
      : Option.getOrUndefined(HashMap.get(before, key))
    if (old === undefined || old !== value) changes.push([[key, old], [key, value]])
  }
  return changes
}

type AnySet = HashSet.HashSet<unknown>

function* inHashSet(before: AnySet | undefined, after: AnySet): Generator<Change, void> {
  const keyMapOf = (set: AnySet | undefined) => Predicate.hasProperty(set, "keyMap") ? set.keyMap : undefined
  for (const { key: member } of newLeaves(keyMapOf(before), keyMapOf(after))) {
    if (before === undefined || !HashSet.has(before, member)) yield [undefined, member]
  }
}

/** A member, and the one with the same key that was in its place, if there was one. */
interface Leaf {
  readonly key: unknown
  readonly value: unknown
  readonly replaced?: Omit<Leaf, "replaced">
}

const isLeaf = (node: unknown): node is Leaf =>
  typeof node === "object" && node !== null && "key" in node && "value" in node

/**
 * A node with others below it. `children` has one place for each of 32 slots, or `bitmap` says which of them are there.
 */
interface Inner {
  readonly children: ReadonlyArray<unknown>
  readonly bitmap?: unknown
}

const isInner = (node: unknown): node is Inner =>
  typeof node === "object" && node !== null && Array.isArray(Object(node).children)

const slots = 32

/** Returns what a node has in each slot. */
const slotsOf = ({ bitmap, children }: Inner): ReadonlyArray<unknown> => {
  if (typeof bitmap !== "number") return children
  const found: Array<unknown> = []
  let place = 0
  for (let slot = 0; slot < slots; slot++) found.push((bitmap & (1 << slot)) === 0 ? undefined : children[place++])
  return found
}

/** Returns the members in the nodes of `after` that `before` does not have. */
const newLeaves = (before: unknown, after: unknown): ReadonlyArray<Leaf> => {
  const found: Array<Leaf> = []
  const rootOf = (map: unknown) => Predicate.hasProperty(map, "_root") ? map._root : undefined
  if (rootOf(after) !== rootOf(before)) collect(rootOf(before), rootOf(after), found)
  return found
}

/** Adds the members below `after` that are not below `before`, which had the same slot. */
const collect = (before: unknown, after: unknown, found: Array<Leaf>): void => {
  if (!isInner(after)) return addLeaf(before, after, found)
  // Without children, `before` is a single member. It has moved down if another one has come into its slot.
  if (!isInner(before)) {
    for (const child of after.children) if (child !== before && child !== undefined) collect(before, child, found)
  } else if (before.bitmap === after.bitmap) compare(before.children, after.children, found)
  else compare(slotsOf(before), slotsOf(after), found)
}

/**
 * Nearly all children are the same. Unlike `===`, `Object.is` then reads nothing of them: each would have to come from
 * the main memory.
 */
const compare = (before: ReadonlyArray<unknown>, after: ReadonlyArray<unknown>, found: Array<Leaf>): void => {
  const { length } = after
  for (let slot = 0; slot < length; slot++) {
    if (!Object.is(after[slot], before[slot]) && after[slot] !== undefined) collect(before[slot], after[slot], found)
  }
}

const addLeaf = (before: unknown, node: unknown, found: Array<Leaf>): void => {
  if (isLeaf(node)) {
    const { key, value } = node
    found.push(isLeaf(before) && before.key === key ? { key, value, replaced: before } : { key, value })
  } else if (Predicate.hasProperty(node, "entries") && Array.isArray(node.entries)) {
    for (const [key, value] of node.entries) found.push({ key, value })
  }
}
