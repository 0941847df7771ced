/** Builds a whole tree at a time, which is several times faster than inserting or removing its entries one by one. */
import { Branch, Leaf, leaves, maxWidth, type Node } from "./btree.ts"
import { compare, type Key } from "./keyOrder.ts"

/** Work that pauses every few milliseconds, so that a restore can let other fibers run. */
export type Steps<A> = Generator<"pause", A, void>

export type Entry<K, V> = readonly [key: K, value: V]

/** The number of entries between two pauses. */
export const stepSize = 2048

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

const byKey = (one: Entry<Key, unknown>, other: Entry<Key, unknown>): number => compare(one[0], other[0])

/** A stable merge sort. It takes linear time for entries that are in order already, as in a snapshot. */
function* sort<E extends Entry<Key, unknown>>(entries: ReadonlyArray<E>): Steps<Array<E>> {
  if (entries.length <= stepSize) return entries.toSorted(byKey)
  const half = entries.length >>> 1
  const [left, right] = [yield* sort(entries.slice(0, half)), yield* sort(entries.slice(half))]
  yield "pause"
  const [last, first] = [left.at(-1), right[0]]
  if (last === undefined || first === undefined || byKey(last, first) <= 0) return left.concat(right)
  const merged: Array<E> = []
  for (let inLeft = 0, inRight = 0;;) {
    const one = left[inLeft]
    const other = right[inRight]
    if (one === undefined || other === undefined) return merged.concat(left.slice(inLeft), right.slice(inRight))
    const isLeft = byKey(one, other) <= 0
    if (isLeft) inLeft++
    else inRight++
    if (merged.push(isLeft ? one : other) % stepSize === 0) yield "pause"
  }
}

/** Builds a tree from entries in any order. If a key repeats, its last entry wins. */
export function* load<K extends Key, V>(entries: ReadonlyArray<Entry<K, V>>): Steps<Node<K, V>> {
  const [sorted, builder] = [yield* sort(entries), new TreeBuilder<K, V>()]
  let count = 0
  for (const entry of sorted) {
    const next = sorted[++count]
    if (next === undefined || byKey(entry, next) !== 0) builder.add(entry[0], entry[1])
    if (count % stepSize === 0) yield "pause"
  }
  return builder.end()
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
