/**
 * Finds the entries of a sorted map that an earlier one did not have. It passes over all nodes that the two trees
 * share, so the time depends on what has changed.
 */
import { Branch, type Leaf, type Node } from "./btree.ts"
import { compare, type Key } from "./keyOrder.ts"

type Entry = readonly [key: Key, value: unknown]
type AnyNode = Node<Key, unknown>
type Change = readonly [before: Entry | undefined, after: Entry]

/** Returns the new entries of `after`, each with the one that had its key. */
export const newEntries = (before: AnyNode, after: AnyNode): ReadonlyArray<Change> => {
  const changes: Array<Change> = []
  const height = Math.min(heightOf(before), heightOf(after))
  compareNodes(downTo(height, before), downTo(height, after), changes)
  return changes
}

/** Neighbours, all of them equally high. */
type Nodes = ReadonlyArray<AnyNode>

const heightOf = (node: AnyNode | undefined): number => node instanceof Branch ? 1 + heightOf(node.children[0]) : 0

/** Returns the nodes of a tree that have this height. */
const downTo = (height: number, node: AnyNode): Nodes =>
  node instanceof Branch && heightOf(node) > height ? node.children.flatMap((child) => downTo(height, child)) : [node]

/** Adds the changes between neighbours in two trees. In both, they have all entries from one key up to another. */
const compareNodes = (old: Nodes, found: Nodes, changes: Array<Change>): void => {
  if (found[0] instanceof Branch) compareChildren(childrenOf(old), childrenOf(found), changes)
  else compareEntries(entriesOf(old), entriesOf(found), changes)
}

type Children = Pick<Branch<Key, unknown>, "children" | "keys">
type Entries = Pick<Leaf<Key, unknown>, "keys" | "values">

const childrenOf = (nodes: Nodes): Children => {
  const [first, second] = nodes
  if (first instanceof Branch && second === undefined) return first
  return {
    keys: nodes.flatMap(({ keys }) => keys),
    children: nodes.flatMap((node) => node instanceof Branch ? node.children : [])
  }
}

const entriesOf = (nodes: Nodes): Entries => {
  const [first, second] = nodes
  if (first !== undefined && second === undefined && !(first instanceof Branch)) return first
  return {
    keys: nodes.flatMap(({ keys }) => keys),
    values: nodes.flatMap((node) => node instanceof Branch ? [] : node.values)
  }
}

/** Nearly all children are shared. Those that are not are compared up to the next key with which both have a child. */
const compareChildren = (old: Children, found: Children, changes: Array<Change>): void => {
  let [from, start] = [0, 0]
  while (start < found.children.length) {
    if (Object.is(old.children[from], found.children[start])) {
      from++
      start++
      continue
    }
    const [to, end] = nextCommon(old.keys, from, found.keys, start)
    compareNodes(old.children.slice(from, to), found.children.slice(start, end), changes)
    from = to
    start = end
  }
}

/** Returns the places of the next key that both have behind `start`, or the ends. */
const nextCommon = (
  old: ReadonlyArray<Key>,
  from: number,
  found: ReadonlyArray<Key>,
  start: number
): readonly [to: number, end: number] => {
  for (const [place, key] of found.slice(start + 1).entries()) {
    const to = old.indexOf(key, from)
    if (to >= 0) return [to, start + 1 + place]
  }
  return [old.length, found.length]
}

/** Nearly all entries of a leaf are the same. So those that the two have in common at both ends are not compared. */
const compareEntries = (old: Entries, found: Entries, changes: Array<Change>): void => {
  const isSame = (place: number, other: number) =>
    Object.is(old.keys[place], found.keys[other]) && Object.is(old.values[place], found.values[other])
  let [oldEnd, end] = [old.keys.length, found.keys.length]
  let place = 0
  while (place < oldEnd && place < end && isSame(place, place)) place++
  const start = place
  while (oldEnd > start && end > start && isSame(oldEnd - 1, end - 1)) {
    oldEnd--
    end--
  }
  for (let each = start; each < end; each++) {
    const key = found.keys[each]
    if (key === undefined) break
    let order = -1
    for (; place < oldEnd; place++) {
      order = compare(old.keys[place] ?? key, key)
      if (order >= 0) break
    }
    const value = found.values[each]
    if (order !== 0) {
      changes.push([undefined, [key, value]])
      continue
    }
    const before = old.values[place++]
    if (before !== value) changes.push([[key, before], [key, value]])
  }
}
