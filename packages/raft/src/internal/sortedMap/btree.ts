/**
 * An immutable B+ tree: the entries are in its leaves, in the order of their keys, and all leaves are equally deep.
 *
 * A change copies the nodes on the way to its leaf, and shares all others with the tree before. A node has up to 32
 * entries or children, so a large map consists of few objects. The garbage collector visits each of them again and
 * again.
 */
import * as Hash from "effect/Hash"
import { compare, type Key } from "./keyOrder.ts"

/** The most entries or children of a node. */
const most = 32

/** A node with fewer entries or children is joined with its neighbour. */
const least = 8

export type Node<K, V> = Leaf<K, V> | Branch<K, V>

export class Leaf<K, V> {
  readonly keys: ReadonlyArray<K>
  readonly values: ReadonlyArray<V>
  #hash: number | undefined

  constructor(keys: ReadonlyArray<K>, values: ReadonlyArray<V>) {
    this.keys = keys
    this.values = values
  }

  get size(): number {
    return this.keys.length
  }

  /** The sum of the hashes of all entries. Each node computes its part once. */
  get hash(): number {
    return this.#hash ??= sum(
      this.keys.map((key, place) => Hash.combine(Hash.hash(key), Hash.hash(this.values[place])))
    )
  }
}

export class Branch<K, V> {
  /** The first key of each child. */
  readonly keys: ReadonlyArray<K>
  readonly children: ReadonlyArray<Node<K, V>>
  readonly size: number
  #hash: number | undefined

  constructor(keys: ReadonlyArray<K>, children: ReadonlyArray<Node<K, V>>, size = sizeOf(children)) {
    this.keys = keys
    this.children = children
    this.size = size
  }

  get hash(): number {
    return this.#hash ??= sum(this.children.map(({ hash }) => hash))
  }
}

const sum = (hashes: ReadonlyArray<number>): number => hashes.reduce((one, other) => (one + other) | 0, 0)

const sizeOf = (nodes: ReadonlyArray<Node<unknown, unknown>>): number => {
  let size = 0
  for (const node of nodes) size += node.size
  return size
}

/** Returns how many of the keys come before `key`. */
export const countBefore = <K extends Key>(keys: ReadonlyArray<K>, key: Key): number => {
  let low = 0
  let high = keys.length
  while (low < high) {
    const middle = (low + high) >>> 1
    const found = keys[middle]
    if (found !== undefined && compare(found, key) < 0) low = middle + 1
    else high = middle
  }
  return low
}

export const isAt = <K extends Key>(keys: ReadonlyArray<K>, place: number, key: Key): boolean => {
  const found = keys[place]
  return found !== undefined && compare(found, key) === 0
}

/** Returns the place of the child that has `key`, if any has it. */
export const childFor = <K extends Key>({ keys }: Branch<K, unknown>, key: Key): number => {
  const place = countBefore(keys, key)
  return isAt(keys, place, key) ? place : Math.max(0, place - 1)
}

/** Returns the leaf that has `key`, if any has it. */
export const leafFor = <K extends Key, V>(node: Node<K, V>, key: Key): Leaf<K, V> =>
  node instanceof Leaf ? node : leafFor(node.children[childFor(node, key)] ?? new Leaf<K, V>([], []), key)

/** Returns how many keys of the tree come before `key`. */
export const rankOf = <K extends Key, V>(node: Node<K, V>, key: Key): number => {
  if (node instanceof Leaf) return countBefore(node.keys, key)
  const place = childFor(node, key)
  let rank = 0
  for (const child of node.children.slice(0, place)) rank += child.size
  const child = node.children[place]
  return child === undefined ? rank : rank + rankOf(child, key)
}

const withChildren = <K, V>(
  { children, keys, size }: Branch<K, V>,
  place: number,
  count: number,
  nodes: ReadonlyArray<Node<K, V>>
): Branch<K, V> => {
  const [first] = nodes
  const hasSameKeys = count === 1 && nodes.length === 1 && first?.keys[0] === keys[place]
  return new Branch(
    hasSameKeys ? keys : keys.toSpliced(place, count, ...nodes.flatMap((node) => node.keys.slice(0, 1))),
    children.toSpliced(place, count, ...nodes),
    size + sizeOf(nodes) - sizeOf(children.slice(place, place + count))
  )
}

/** Cuts a node in two if it has become too large. Where entries are added at the end, the first part stays full. */
const split = <K, V>(node: Node<K, V>, isAtEnd: boolean): ReadonlyArray<Node<K, V>> => {
  const { length } = node.keys
  if (length <= most) return [node]
  const half = isAtEnd ? most : length >>> 1
  const [before, after] = [node.keys.slice(0, half), node.keys.slice(half)]
  return node instanceof Leaf
    ? [new Leaf(before, node.values.slice(0, half)), new Leaf(after, node.values.slice(half))]
    : [new Branch(before, node.children.slice(0, half)), new Branch(after, node.children.slice(half))]
}

/** Returns the tree with the entry; the same tree if it has exactly this value already. */
export const set = <K extends Key, V>(root: Node<K, V>, key: K, value: V): Node<K, V> => {
  const [first, second] = put(root, key, value)
  if (first === undefined || second === undefined) return first ?? root
  return new Branch([first, second].flatMap(({ keys }) => keys.slice(0, 1)), [first, second])
}

/** Returns one node, or the two parts of it. */
const put = <K extends Key, V>(node: Node<K, V>, key: K, value: V): ReadonlyArray<Node<K, V>> => {
  const { keys } = node
  if (node instanceof Leaf) {
    const place = countBefore(keys, key)
    const count = isAt(keys, place, key) ? 1 : 0
    if (count === 1 && Object.is(node.values[place], value)) return [node]
    const leaf = new Leaf(keys.toSpliced(place, count, key), node.values.toSpliced(place, count, value))
    return split(leaf, place === keys.length)
  }
  const place = childFor(node, key)
  const child = node.children[place]
  if (child === undefined) return [node]
  const parts = put(child, key, value)
  return parts[0] === child ? [node] : split(withChildren(node, place, 1, parts), place === keys.length - 1)
}

/** Returns the tree without the key; the same tree if it does not have it. */
export const remove = <K extends Key, V>(root: Node<K, V>, key: K): Node<K, V> => {
  let node = take(root, key)
  while (node instanceof Branch && node.children.length < 2) node = node.children[0] ?? new Leaf<K, V>([], [])
  return node
}

/** Returns the node without the key. It may be smaller than `least` then. */
const take = <K extends Key, V>(node: Node<K, V>, key: K): Node<K, V> => {
  if (node instanceof Leaf) {
    const place = countBefore(node.keys, key)
    if (!isAt(node.keys, place, key)) return node
    return new Leaf(node.keys.toSpliced(place, 1), node.values.toSpliced(place, 1))
  }
  const place = childFor(node, key)
  const child = node.children[place]
  if (child === undefined) return node
  const rest = take(child, key)
  if (rest === child) return node
  if (rest.keys.length >= least) return withChildren(node, place, 1, [rest])
  const start = Math.max(0, place - 1)
  const parts = node.children.slice(start, start + 2).map((each) => each === child ? rest : each)
  return withChildren(node, start, parts.length, join(parts))
}

/** Makes one node of neighbours, or two if it would be too large. */
const join = <K, V>(nodes: ReadonlyArray<Node<K, V>>): ReadonlyArray<Node<K, V>> => {
  const keys = nodes.flatMap((node) => node.keys)
  if (keys.length === 0) return []
  const joined = nodes[0] instanceof Leaf
    ? new Leaf(keys, nodes.flatMap((node) => node instanceof Leaf ? node.values : []))
    : new Branch(keys, nodes.flatMap((node) => node instanceof Branch ? node.children : []))
  return split(joined, false)
}

/**
 * The leaves in order, from the one that has `start` or would have it. Backwards they come in the opposite order.
 */
export function* leaves<K extends Key, V>(
  node: Node<K, V>,
  start: Key | undefined,
  isBackwards: boolean
): Generator<Leaf<K, V>, void> {
  if (node instanceof Leaf) return yield node
  const { length } = node.children
  const step = isBackwards ? -1 : 1
  const first = start === undefined ? (isBackwards ? length - 1 : 0) : childFor(node, start)
  for (let place = first; place >= 0 && place < length; place += step) {
    const child = node.children[place]
    if (child !== undefined) yield* leaves(child, place === first ? start : undefined, isBackwards)
  }
}
