/**
 * Reduces the maps under a decoding default, an encoded `Option` or an optional class to their changed rows.
 *
 * The rule checks a field with a default by encoding and decoding all of it. A stored row has passed that check, and
 * does not affect other rows, so the round trip of the reduced field has the same verdict.
 */
import * as HashMap from "effect/HashMap"
import * as Option from "effect/Option"
import * as SchemaAST from "effect/SchemaAST"
import { withoutDefault, withoutOptionalKey } from "../../schema/ast/decodingDefault.ts"
import { someOf } from "../../schema/ast/encodedOption.ts"
import { isObject, isPlain, type Of, type Shape, shapeOf } from "../../schema/ast/shape.ts"
import { ValidMaps } from "../../schema/codec/lossless/validMaps.ts"
import { isPlainValue } from "../../schema/values/plainData.ts"
import type { Key } from "../../sortedMap/keyOrder.ts"
import { empty, fromIterable, SortedMap, withCopies } from "../../sortedMap/sortedMap.ts"
import { type Entries, isSmall } from "../../sortedMap/validation.ts"
import { Table } from "../../table/table.ts"
import { newLeaves } from "./collectionDiff.ts"
import { runsCode } from "./constructorCheck.ts"
import { carrier } from "./sharedRows.ts"
import { isRebuiltHashMap } from "./wholeCopies.ts"

export interface Reduced {
  readonly value: unknown
  /** The number of changed rows. */
  readonly rows: number
  /** Adds the unchanged rows to the round trip of `value`. `isValid` tells whether that has passed its checks. */
  readonly complete: (restored: unknown, isValid: boolean) => unknown
}

/** Returns undefined if the value must be checked whole. */
export type Reduce = (before: unknown, after: unknown) => Reduced | undefined

/** Returns undefined for a schema without a map that can be reduced. */
export const make = (schema: SchemaAST.AST): Reduce | undefined => {
  const ast = withoutDefault(schema) ?? withoutOptionalKey(schema) ?? schema
  // A check, such as a maximum size, needs all rows.
  if (ast.checks !== undefined) return undefined
  const value = someOf(ast)
  const shape: Shape = value === undefined ? shapeOf(ast) : { _tag: "Option", value }
  switch (shape._tag) {
    case "Collection":
      if (shape.kind === "HashMap") return isScalar(shape.key) ? ofHashMap : undefined
      return shape.kind === "SortedMap" ? shape.value && ofSortedMap(shape, shape.value) : undefined
    case "Struct":
      return ofFields(shape.fields)
    case "Option":
      return ofFields([new SchemaAST.PropertySignature("value", shape.value)])
    case "Class":
      return ofClass(shape.struct)
    case "Union":
      return ofUnion(shape)
    default:
      return undefined
  }
}

/** Two objects may be restored as the same key. */
const isScalar = ({ _tag }: SchemaAST.AST): boolean => ["String", "Number", "BigInt", "TemplateLiteral"].includes(_tag)

const ofHashMap: Reduce = (before, after) => {
  if (!HashMap.isHashMap(before) || !HashMap.isHashMap(after)) return undefined
  const changed = newLeaves(before, after)
  // After a class has rebuilt the map, there is nothing to omit.
  if (isRebuiltHashMap(before, changed)) return undefined
  // A round trip replaces the key -0, which `HashMap.set` may not.
  if (changed.some(({ key }) => Object.is(key, -0))) return undefined
  return {
    rows: changed.length,
    value: HashMap.fromIterable(changed.map(({ key, value }) => [key, value])),
    complete: (restored) =>
      HashMap.mutate(after, (kept) => {
        if (HashMap.isHashMap(restored)) HashMap.forEach(restored, (value, key) => HashMap.set(kept, key, value))
      })
  }
}

type AnyMap = SortedMap<Key, unknown>

const ofSortedMap = ({ indexes, key: keySchema }: Of<"Collection">, row: SchemaAST.AST): Reduce => {
  const validMaps = new ValidMaps(keySchema, row)
  const of = (map: AnyMap, copies: Entries = []): AnyMap =>
    indexes === undefined ? withCopies(map, copies) : Table.of(map, indexes, copies)
  return (before, after) => {
    if (!(after instanceof SortedMap) || isSmall(after)) return undefined
    if (indexes !== undefined && !(after instanceof Table)) return undefined
    const changed = Table.changes(before instanceof SortedMap ? before : empty(), after)
    return {
      rows: changed.length,
      value: of(fromIterable(changed.map(([, entry]) => entry))),
      complete: (restored, isValid) => {
        const kept = of(after, restored instanceof SortedMap ? [...restored] : [])
        // Otherwise a follower would index all rows in one step, for its first read as the leader.
        if (kept instanceof Table) kept.flatIndexes()
        Table.markStored(kept)
        if (isValid) validMaps.advance(before, kept)
        return kept
      }
    }
  }
}

const withFields = (value: object, fields: ReadonlyArray<readonly [PropertyKey, unknown]>): object => {
  const changed = { ...value, ...Object.fromEntries(fields) }
  // A copy of an `Option` would keep any cache that Effect has computed from its old content.
  return !isPlain(value) && Option.isOption(value)
    ? Option.map(value, () => Reflect.get(changed, "value"))
    : Object.setPrototypeOf(changed, Object.getPrototypeOf(value))
}

const ofFields = (signatures: ReadonlyArray<SchemaAST.PropertySignature>): Reduce | undefined => {
  const fields = signatures.flatMap(({ name, type }) => {
    const reduce = make(type)
    return reduce === undefined ? [] : [{ name, reduce }]
  })
  if (fields.length === 0) return undefined
  return (before, after) => {
    if (!isObject(after) || !isPlainValue(after)) return undefined
    const parts = fields.flatMap(({ name, reduce }) => {
      const part = reduce(Object(before)[name], Reflect.get(after, name))
      return part === undefined ? [] : [{ name, ...part }]
    })
    if (parts.length === 0) return undefined
    return {
      rows: parts.reduce((sum, { rows }) => sum + rows, 0),
      value: withFields(after, parts.map(({ name, value }) => [name, value])),
      complete: (restored, isValid) =>
        withFields(
          Object(restored),
          parts.map(({ complete, name }) => [name, complete(Object(restored)[name], isValid)])
        )
    }
  }
}

/** A constructor may read the rows. */
const ofClass = (struct: SchemaAST.Objects): Reduce | undefined => {
  const reduce = make(struct)
  return reduce && ((before, after) => isObject(after) && !runsCode(after, struct) ? reduce(before, after) : undefined)
}

const ofUnion = ({ indexOf, members }: Of<"Union">): Reduce | undefined => {
  const all = members.map(make)
  if (all.every((reduce) => reduce === undefined)) return undefined
  const carry = carrier(members)
  return (before, after) => {
    const from = indexOf(before)
    const to = indexOf(after)
    return all[to]?.(from === to ? before : carry(before, from, to), after)
  }
}
