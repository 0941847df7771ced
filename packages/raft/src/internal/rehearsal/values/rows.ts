/** Reads and replaces the rows of every keyed collection in the same way. The row of a set's member is `true`. */
import { memoize } from "effect/Function"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Option from "effect/Option"
import * as SchemaAST from "effect/SchemaAST"
import * as Sorted from "../../../SortedMap.ts"
import { type Of, type Shape, shapeOf } from "../../schema/ast/shape.ts"
import { presentOf, presentSomeOf } from "../../schema/codec/lossless/presentValue.ts"
import { newEntries } from "../../sortedMap/mapDiff.ts"
import { keyMapOf, newLeaves } from "../../state/normalize/collectionDiff.ts"
import { isOfKind } from "../../state/normalize/collections.ts"
import { Table } from "../../table/table.ts"

export type Keyed = Of<"Collection" | "Record">

/** Like `shapeOf`, but looks through a decoding default and an encoded `Option`. */
export const partsOf: (ast: SchemaAST.AST) => Shape = memoize((ast: SchemaAST.AST): Shape => {
  const present = presentOf(ast)
  const some = presentSomeOf(ast)
  if (present !== undefined) return partsOf(present)
  if (some !== undefined) return { _tag: "Option", value: some }
  const shape = shapeOf(ast)
  // `Map` and `Set` find an object by its identity, which two versions do not share.
  const hasObjectKeys = shape._tag === "Collection" && shape.kind.startsWith("Readonly") &&
    !["String", "Number", "BigInt", "TemplateLiteral"].includes(shape.key._tag)
  return hasObjectKeys ? { _tag: "Opaque" } : shape
})

export const isKeyed = (shape: Shape): shape is Keyed => shape._tag === "Collection" || shape._tag === "Record"

/** Whether the order of insertion is part of the state. */
export const keepsOrder = (shape: Keyed): boolean => shape._tag === "Record" || shape.kind.startsWith("Readonly")

export const fieldsOf = (shape: Shape): ReadonlyArray<SchemaAST.PropertySignature> | undefined =>
  shape._tag === "Class" ? fieldsOf(partsOf(shape.struct)) : shape._tag === "Struct" ? shape.fields : undefined

/** The schema of the elements of an array that is no tuple. */
export const elementOf = (shape: Shape): SchemaAST.AST | undefined =>
  shape._tag === "Array" && shape.elements.every((each) => each === shape.rest) ? shape.rest : undefined

export const rowSchemaOf = (shape: Keyed): SchemaAST.AST => shape.value ?? SchemaAST.boolean

const isKey = (key: unknown): key is Sorted.Key => Array.isArray(key) ? key.every(isKey) : typeof key !== "object"

export const get = (rows: unknown, key: unknown): unknown => {
  if (Sorted.isSortedMap(rows)) return isKey(key) ? Option.getOrUndefined(Sorted.get(rows, key)) : undefined
  if (HashMap.isHashMap(rows)) return Option.getOrUndefined(HashMap.get(rows, key))
  if (HashSet.isHashSet(rows)) return HashSet.has(rows, key) || undefined
  if (rows instanceof Map) return rows.get(key)
  if (rows instanceof Set) return rows.has(key) || undefined
  return Object.hasOwn(Object(rows), String(key)) ? Object(rows)[String(key)] : undefined
}

export type Row = readonly [key: unknown, row: unknown]

export const entriesOf = (shape: Keyed, rows: unknown): Iterable<Row> => {
  if (shape._tag === "Record") return Object.entries(Object(rows))
  if (!isOfKind(shape.kind, rows)) return []
  return shape.value === undefined ? Array.from(rows, (key): Row => [key, true]) : Object(rows)
}

/** The keys that `after` adds or changes. Trees skip the nodes that they share. */
const writtenKeys = (shape: Keyed, before: unknown, after: unknown): ReadonlyArray<unknown> => {
  if (Sorted.isSortedMap(before) && Sorted.isSortedMap(after)) {
    return newEntries(before.root, after.root).map(([, [key]]) => key)
  }
  const [from, to] = HashSet.isHashSet(after) ? [keyMapOf(before), keyMapOf(after)] : [before, after]
  if (HashMap.isHashMap(to)) return newLeaves(from, to).map(({ key }) => key)
  const keys: Array<unknown> = []
  for (const [key, row] of entriesOf(shape, after)) if (!Object.is(get(before, key), row)) keys.push(key)
  return keys
}

/** The keys that were added, changed or removed. */
export const changedKeys = (shape: Keyed, before: unknown, after: unknown): ReadonlyArray<unknown> =>
  before === after ? [] : writtenKeys(shape, before, after).concat(
    writtenKeys(shape, after, before).filter((key) => get(after, key) === undefined)
  )

const withRow = (rows: unknown, [key, row]: Row): unknown => {
  if (HashMap.isHashMap(rows)) return row === undefined ? HashMap.remove(rows, key) : HashMap.set(rows, key, row)
  if (HashSet.isHashSet(rows)) return row === undefined ? HashSet.remove(rows, key) : HashSet.add(rows, key)
  if (!Sorted.isSortedMap(rows) || !isKey(key)) throw new TypeError("the key does not fit the collection")
  // Like a restore, this accepts a duplicate in a unique index.
  if (rows instanceof Table) return row === undefined ? rows.without(key) : rows.with(key, row)
  return row === undefined ? Sorted.remove(rows, key) : Sorted.set(rows, key, row)
}

/** An undefined row removes its key. */
export const withRows = (shape: Keyed, rows: unknown, changes: ReadonlyArray<Row>): unknown => {
  if (!keepsOrder(shape)) return changes.reduce(withRow, rows)
  const copy = new Map(entriesOf(shape, rows))
  for (const [key, row] of changes) {
    if (row === undefined) copy.delete(key)
    else copy.set(key, row)
  }
  return shape._tag === "Record" ? Object.fromEntries(copy) : rows instanceof Set ? new Set(copy.keys()) : copy
}

/** Sorts a collection that keeps its order like `keys`. Returns `rows` itself if it has that order. */
export const inOrder = (shape: Keyed, rows: unknown, keys: ReadonlyArray<unknown>): unknown =>
  [...entriesOf(shape, rows)].every(([key], at) => Object.is(key, keys[at]))
    ? rows
    : withRows(shape, rows, keys.flatMap((key): Array<Row> => [[key, undefined], [key, get(rows, key)]]))
