/**
 * Finds the entries of a `HashMap` or `HashSet` that were not in its previous version.
 *
 * `HashMap` has no diff function, and comparing all elements on every command is too slow. Two versions of a map share
 * their unchanged tree nodes, so this module compares tree nodes. The tree nodes are not part of Effect's public API.
 * If another Effect version changes them, this module compares all elements.
 */
import * as Hash from "effect/Hash"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Predicate from "effect/Predicate"
import { type Assumption, holds } from "../../../shared/Assumptions.ts"

type AnyMap = HashMap.HashMap<unknown, unknown>
type AnySet = HashSet.HashSet<unknown>

const storedKeyMap = (set: AnySet): AnyMap => Reflect.get(set, "keyMap")

/** Overwrites a new set, because a copy would keep any cache that Effect has computed from the old content. */
const withKeyMap = (keyMap: AnyMap): AnySet => Object.assign(HashSet.make(0), { keyMap })

/** Returns a `HashMap` whose keys are the members of a `HashSet`. Any other value has no members. */
export const keyMapOf = (set: unknown): AnyMap => {
  if (!HashSet.isHashSet(set)) return HashMap.empty()
  return holds(hashTrees) ? storedKeyMap(set) : HashMap.fromIterable(Array.from(set, (member) => [member, true]))
}

/** The inverse of `keyMapOf`. Returns a new object. */
export const setOf = (keyMap: AnyMap): AnySet =>
  holds(hashTrees) ? withKeyMap(keyMap) : HashSet.fromIterable(HashMap.keys(keyMap))

/** A map entry. `replaced` is the previous entry in the same tree slot, if it had the same key. */
interface Leaf {
  readonly key: unknown
  readonly value: unknown
  readonly replaced?: Omit<Leaf, "replaced">
}

const isLeaf = (node: unknown): node is Leaf =>
  typeof node === "object" && node !== null && "key" in node && "value" in node

/** An inner tree node. Either `children` has all 32 slots, or `bitmap` marks the slots that are present. */
interface Inner {
  readonly children: ReadonlyArray<unknown>
  readonly bitmap?: unknown
}

const isInner = (node: unknown): node is Inner =>
  typeof node === "object" && node !== null && Array.isArray(Object(node).children)

const slots = 32

/** Returns a node's children indexed by slot. */
const slotsOf = ({ bitmap, children }: Inner): ReadonlyArray<unknown> => {
  if (typeof bitmap !== "number") return children
  const found: Array<unknown> = []
  let index = 0
  for (let slot = 0; slot < slots; slot++) found.push((bitmap & (1 << slot)) === 0 ? undefined : children[index++])
  return found
}

/** Returns the entries of `after` that are not in `before`, and possibly a few that are. */
export const newLeaves = (before: unknown, after: unknown): ReadonlyArray<Leaf> =>
  holds(hashTrees) ? byTrees(before, after) : byIteration(before, after)

/** Uses only the public API, and takes time linear in the size of the maps. */
export const byIteration = (before: unknown, after: unknown): ReadonlyArray<Leaf> => {
  const leavesOf = (map: unknown) => HashMap.isHashMap(map) ? Array.from(map, ([key, value]) => ({ key, value })) : []
  const old = new Map(leavesOf(before).map((leaf) => [leaf.key, leaf]))
  return leavesOf(after).flatMap((leaf) => {
    const replaced = old.get(leaf.key)
    if (replaced === undefined) return [leaf]
    return Object.is(replaced.key, leaf.key) && Object.is(replaced.value, leaf.value) ? [] : [{ ...leaf, replaced }]
  })
}

/** Skips every subtree that `after` shares with `before`. */
const byTrees = (before: unknown, after: unknown): ReadonlyArray<Leaf> => {
  const found: Array<Leaf> = []
  const rootOf = (map: unknown) => Predicate.hasProperty(map, "_root") ? map._root : undefined
  if (rootOf(after) !== rootOf(before)) collect(rootOf(before), rootOf(after), found)
  return found
}

/** Collects the entries under `after` that are not under `before`, the previous node in the same slot. */
const collect = (before: unknown, after: unknown, found: Array<Leaf>): void => {
  if (!isInner(after)) return addLeaf(before, after, found)
  // `before` is a single entry. It moved down a level if another entry was added to its slot.
  if (!isInner(before)) {
    for (const child of after.children) if (child !== before && child !== undefined) collect(before, child, found)
  } else if (before.bitmap === after.bitmap) compare(before.children, after.children, found)
  else compare(slotsOf(before), slotsOf(after), found)
}

/**
 * Nearly all children are identical. Unlike `===`, `Object.is` does not dereference identical objects, which avoids a
 * cache miss per child.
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

export const hashTrees: Assumption = {
  dependency: "effect",
  detail: "the fields of HashMap or HashSet",
  check: () => {
    // These hashes produce every kind of node: one with all slots, one with a bitmap, and one for equal hashes.
    const keys = [0, 32, ...Array(18).keys()].map((hash, id) => ({ id, [Hash.symbol]: () => hash }))
    const map = storedKeyMap(HashSet.fromIterable(keys))
    const next = HashMap.set(map, keys[1], "new")
    const set = withKeyMap(map)
    return byTrees(undefined, map).length === keys.length && HashSet.size(set) === keys.length &&
      byTrees(map, next).some(({ key, value }) => key === keys[1] && value === "new")
  }
}
