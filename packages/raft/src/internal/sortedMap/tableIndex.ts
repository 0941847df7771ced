/** One index of a table: a tree that is derived from the rows, and never stored. */
import { messageOf } from "../primitives/defects.ts"
import * as Btree from "./btree.ts"
import * as BulkLoad from "./bulkLoad.ts"
import type { Key } from "./keyOrder.ts"

/** An array could be mutated after the index has stored it. */
type Scalar = number | string | bigint | boolean

const isScalar = (value: unknown): value is Scalar =>
  typeof value === "string" || typeof value === "number" || typeof value === "boolean" || typeof value === "bigint"

/** Always a tuple, so that the prefix `["acme"]` cannot match the tenant `acme2`. */
export type IndexKey = readonly [] | readonly [Scalar, ...Array<Scalar>]

export interface Index {
  readonly name: string
  readonly isUnique: boolean
  readonly keyOf: (row: unknown, key: Key) => unknown
}

/** A row's index key, followed by its primary key. */
export type Position = ReadonlyArray<Key>

/** Maps positions to primary keys. A unique index does too, so that a restore accepts the rows that predate it. */
export type Tree<K> = Btree.Node<Position, K>

/** An index function has failed. The message omits the row and its key, either of which may be a secret. */
export class IndexError extends TypeError {
  constructor({ name }: Index, problem: string, cause?: unknown) {
    super(`the table index ${name} ${problem}`, { cause })
  }
}

/** Returns undefined if the index omits the row. */
export const positionOf = (index: Index, key: Key, row: unknown): Position | undefined => {
  let parts: unknown
  try {
    parts = index.keyOf(row, key)
  } catch (cause) {
    throw new IndexError(index, `threw: ${messageOf(cause)}`, cause)
  }
  if (parts === undefined) return undefined
  // An array from a spread would have spare capacity.
  if (Array.isArray(parts) && parts.every(isScalar)) return Array<Key>().concat(parts, [key])
  throw new IndexError(
    index,
    "must return an array of numbers, strings, booleans or bigints, or undefined to omit a row"
  )
}

/** Distinguishes 0 from -0, because a cursor exposes the position. */
const isSame = (one: Key | undefined, other: Key | undefined): boolean =>
  typeof one === "object" && typeof other === "object"
    ? one.length === other.length && one.every((part, at) => isSame(part, other[at]))
    : Object.is(one, other)

export const move = <K>(index: Index, tree: Tree<K>, key: K, from: Position | undefined, to: Position | undefined) => {
  if (isSame(from, to)) return tree
  const rest = from === undefined ? tree : Btree.remove(tree, from)
  if (from !== undefined && rest === tree) {
    throw new IndexError(index, "has returned two keys for one row. It must be pure, and no row may be mutated")
  }
  return to === undefined ? rest : Btree.set(rest, to, key)
}

export function* build<K extends Key>(index: Index, rows: Iterable<readonly [K, unknown]>): BulkLoad.Steps<Tree<K>> {
  const entries: Array<BulkLoad.Entry<Position, K>> = []
  let count = 0
  for (const [key, row] of rows) {
    const position = positionOf(index, key, row)
    if (position !== undefined) entries.push([position, key])
    if (++count % BulkLoad.stepSize === 0) yield "pause"
  }
  return yield* BulkLoad.load(entries)
}
