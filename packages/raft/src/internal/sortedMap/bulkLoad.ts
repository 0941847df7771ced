/** Builds a whole tree at a time, which is several times faster than inserting or removing its entries one by one. */
import { Branch, isBranch, Leaf, leaves, maxWidth, type Node } from "./btree.ts"
import { compare, type Key } from "./keyOrder.ts"
import { orderOf, type Steps, stepSize } from "./keySort.ts"

export { type Steps, stepSize }

export type Entry<K, V> = readonly [key: K, value: V]

/** Collects entries that arrive in ascending order. */
class TreeBuilder<K, V> {
  private readonly full: Array<Node<K, V>> = []
  private readonly keys: Array<K> = []
  private readonly values: Array<V> = []

  add(key: K, value: V): void {
    if (this.keys.length === maxWidth) this.full.push(this.takeLeaf())
    this.keys.push(key)
    this.values.push(value)
  }

  private takeLeaf(): Leaf<K, V> {
    return new Leaf(this.keys.splice(0), this.values.splice(0))
  }

  end(): Node<K, V> {
    const last = this.takeLeaf()
    let level = [...this.full, last]
    while (level.length > 1) {
      level = slicesOf(level, maxWidth).map((nodes) => new Branch(nodes.flatMap(({ keys }) => keys.slice(0, 1)), nodes))
    }
    return level[0] ?? last
  }
}

const slicesOf = <A>(all: ReadonlyArray<A>, size: number): Array<Array<A>> =>
  Array.from({ length: Math.ceil(all.length / size) }, (_, at) => all.slice(at * size, (at + 1) * size))

/** Skips the sort for the entries of a snapshot, which are in order already. */
function* sort<E extends Entry<Key, unknown>>(entries: ReadonlyArray<E>): Steps<ReadonlyArray<E>> {
  const [keys, sorted] = [new Array<Key>(), new Array<E>()]
  let isSorted = true
  for (const entry of entries) {
    isSorted &&= compare(keys.at(-1) ?? entry[0], entry[0]) <= 0
    if (keys.push(entry[0]) % stepSize === 0) yield "pause"
  }
  if (isSorted) return entries
  // The cast is safe, because the index is within the bounds of the array.
  for (const at of yield* orderOf(keys)) if (sorted.push(entries[at] as E) % stepSize === 0) yield "pause"
  return sorted
}

/** Builds a tree from entries in any order. If a key repeats, its last entry wins. */
export function* load<K extends Key, V>(entries: ReadonlyArray<Entry<K, V>>): Steps<Node<K, V>> {
  const [sorted, builder] = [yield* sort(entries), new TreeBuilder<K, V>()]
  let count = 0
  for (const entry of sorted) {
    const next = sorted[++count]
    if (next === undefined || compare(entry[0], next[0]) !== 0) builder.add(entry[0], entry[1])
    if (count % stepSize === 0) yield "pause"
  }
  return builder.end()
}

/** Builds a tree from distinct keys in any order. */
export function* loadDistinct<K extends Key, V>(keys: ReadonlyArray<K>, values: ReadonlyArray<V>): Steps<Node<K, V>> {
  const builder = new TreeBuilder<K, V>()
  let count = 0
  for (const at of yield* orderOf(keys)) {
    // The casts are safe, because the index is within the bounds of both arrays.
    builder.add(keys[at] as K, values[at] as V)
    if (++count % stepSize === 0) yield "pause"
  }
  return builder.end()
}

/** Builds a tree with other values, which shares the arrays of keys. `first` is the rank of the node's first key. */
export function* withValues<K, V>(
  node: Node<K, unknown>,
  valueOf: (key: K, rank: number) => V,
  first = 0
): Steps<Node<K, V>> {
  if (!isBranch(node)) {
    if (first % stepSize + node.size >= stepSize) yield "pause"
    return new Leaf(node.keys, node.keys.map((key, at) => valueOf(key, first + at)))
  }
  const children: Array<Node<K, V>> = []
  let rank = first
  for (const child of node.children) {
    children.push(yield* withValues(child, valueOf, rank))
    rank += child.size
  }
  return new Branch(node.keys, children, node.size)
}

/** Keeps the entries that pass a test, in one scan of the tree. */
export const filter = <K extends Key, V>(root: Node<K, V>, isKept: (key: K, value: V) => boolean): Node<K, V> => {
  const builder = new TreeBuilder<K, V>()
  for (const { keys, values } of leaves(root, undefined, false)) {
    values.forEach((value, at) => {
      const key = keys[at]
      if (key !== undefined && isKept(key, value)) builder.add(key, value)
    })
  }
  return builder.end()
}
