/**
 * Lends the tree of a `Table`, a `SortedMap` or a `HashMap`. A row is copied when a handler first reads it, so the cost
 * does not depend on the size of the tree. Only the arrays inside its nodes are proxies. A handler never meets one,
 * because `structuredClone` would reject it.
 */
import * as HashMap from "effect/HashMap"
import { holds } from "../../../../shared/Assumptions.ts"
import { changed } from "../../../schema/ast/decodingDefault.ts"
import { Branch, isBranch, Leaf, type Node } from "../../../sortedMap/btree.ts"
import type { Key } from "../../../sortedMap/keyOrder.ts"
import { SortedMap } from "../../../sortedMap/sortedMap.ts"
import { hashTrees } from "../../../state/normalize/collectionDiff.ts"
import { Table } from "../../../table/table.ts"
import type { Tracker } from "./tracker.ts"

type Rows = Node<Key, unknown>
type Hashed = HashMap.HashMap<unknown, unknown>
export type LendEntry = (entry: readonly [unknown, unknown]) => readonly [unknown, unknown]

/** An update of a tree starts with `slice()`, whose result is lazy too, and shares the copies. */
const lazily = <A>(parts: ReadonlyArray<A>, tracker: Tracker, lend: (part: object) => object): ReadonlyArray<A> => {
  const originals = [...parts]
  const copies: Array<object | undefined> = []
  const read = (cells: Array<unknown>, at: number): unknown => {
    const cell = cells[at]
    const copy = cell === originals[at] ? copies[at] ??= tracker.onRead(cell, lend) : undefined
    return copy === undefined ? cell : cells[at] = copy
  }
  const traps: ProxyHandler<Array<A>> = {
    get: (cells, name, array) => {
      if (name === "length") return cells.length
      if (name === "slice") {
        return (start?: number, end?: number) =>
          (start ?? end) === undefined ? new Proxy(cells.slice(), traps) : cells.slice.call(array, start, end)
      }
      const at = typeof name === "string" ? Number(name) : Number.NaN
      return at < cells.length ? read(cells, at) : Reflect.get(cells, name)
    },
    // A library may freeze all that it reaches, and a proxy must then return the elements of its target.
    preventExtensions: (cells) => {
      for (const at of cells.keys()) read(cells, at)
      return Reflect.preventExtensions(cells)
    }
  }
  return new Proxy(originals.slice(), traps)
}

export const ofSorted = (map: SortedMap<Key, unknown>, tracker: Tracker, lendRow: (row: object) => object): object => {
  const ofNode = (node: Rows): Rows =>
    isBranch(node)
      ? new Branch(node.keys, lazily(node.children, tracker, (child) => ofNode(Object(child))), node.size)
      : new Leaf(node.keys, lazily(node.values, tracker, lendRow), Leaf.checksumsOf(node))
  const copy = map instanceof Table ? Table.withEqualRows(map, ofNode) : new SortedMap(ofNode(map.root))
  const valid = SortedMap.validVersionOf(map)
  if (valid?.root === map.root) SortedMap.markValid(copy, valid.parser)
  return copy
}

/** The fields of the nodes that `collectionDiff.ts` describes. */
interface HashNode {
  readonly children?: ReadonlyArray<unknown>
  readonly entries?: ReadonlyArray<readonly [unknown, unknown]>
  readonly key?: unknown
  readonly value?: unknown
}

export const ofHashed = (map: Hashed, tracker: Tracker, lendEntry: LendEntry): Hashed => {
  if (!holds(hashTrees)) return HashMap.fromIterable(Array.from(map, lendEntry))
  const ofNode = (node: HashNode): object => {
    if (node.children !== undefined) return changed(node, { children: lazily(node.children, tracker, ofNode) })
    if (node.entries !== undefined) return changed(node, { entries: node.entries.map(lendEntry) })
    if (!("key" in node)) return node
    const [key, value] = lendEntry([node.key, node.value])
    return changed(node, { key, value })
  }
  return changed(map, { _root: ofNode(Reflect.get(map, "_root")) })
}
