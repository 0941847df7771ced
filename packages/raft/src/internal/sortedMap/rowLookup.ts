/**
 * Finds the row of an index entry. A search by primary key would take most of a page's time, so the entry remembers the
 * path to its row. The path is only a guess, and counts if it ends at the right key. Writes therefore need not maintain
 * it, all versions of a table can share it, and it keeps no row alive.
 */
import { childFor, countBefore, isAt, isBranch, Leaf, maxWidth, type Node } from "./btree.ts"
import { isSame, type Key } from "./keyOrder.ts"
import type { Walk } from "./walk.ts"

/** A path has one index for each level, with that of the root in its lowest bits. */
const bits = Math.log2(maxWidth)
const mask = maxWidth - 1

// The casts are safe, because each index has been checked, or comes from a search of its array.
const follow = <K extends Key, V>(root: Node<K, V>, path: number, key: Key): [K, V] | undefined => {
  let node: Node<K, V> | undefined = root
  let rest = path
  for (; isBranch(node); rest >>>= bits) node = node.children[rest & mask]
  return node !== undefined && rest < node.size && isSame(node.keys[rest], key)
    ? [node.keys[rest] as K, node.values[rest] as V]
    : undefined
}

/** Returns what `Btree.find` returns for the primary key at which a walk of an index stands. */
export const findRow = <K extends Key, V>(root: Node<K, V>, walk: Walk<Key, Key>): [K, V] | undefined => {
  const { at, leaf, value: key } = walk
  const paths = Leaf.pathsOf(leaf)
  const guessed = follow(root, paths[at] ?? 0, key)
  if (guessed !== undefined) return guessed
  let node = root
  let path = 0
  let shift = 0
  for (; isBranch(node); shift += bits) {
    const index = childFor(node, key)
    path |= index << shift
    node = node.children[index] as Node<K, V>
  }
  const index = countBefore(node.keys, key)
  paths[at] = path | index << shift
  return isAt(node.keys, index, key) ? [node.keys[index] as K, node.values[index] as V] : undefined
}
