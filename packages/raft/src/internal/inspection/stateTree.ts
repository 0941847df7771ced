/** A state as a tree of structs, collections and leaves. Opening a value never visits the rows of a collection. */
import * as Chunk from "effect/Chunk"
import { memoize } from "effect/Function"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Iterable from "effect/Iterable"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SortedMap from "../../SortedMap.ts"
import { withoutDefault, withoutOptionalKey } from "../schema/ast/decodingDefault.ts"
import { someOf } from "../schema/ast/encodedOption.ts"
import { idOf, partsOf, structOf } from "../schema/ast/schemaAst.ts"
import { hasField, isObject, isPlain, kindOf } from "../schema/ast/shape.ts"
import type { Key } from "../sortedMap/keyOrder.ts"
import { isScalar } from "../table/indexKey.ts"
import { Table } from "../table/table.ts"

type AST = SchemaAST.AST

/** A value with its schema. */
export interface Typed {
  readonly ast: AST
  readonly value: unknown
}

export type Row = readonly [key: unknown, value: unknown]

export interface Collection {
  readonly _tag: "Collection"
  readonly kind: string
  readonly value: object
  /** The JSON of the collection is an array of values, an array of pairs, or an object. */
  readonly layout: "values" | "pairs" | "object"
  readonly keyAst: AST
  readonly rowAst: AST
  readonly size: () => number
  readonly rows: () => Iterable<Row>
  /** Undefined for a set, whose rows have no keys. */
  readonly find: ((key: unknown) => Option.Option<unknown>) | undefined
}

export interface Struct {
  readonly _tag: "Struct"
  readonly fields: ReadonlyArray<SchemaAST.PropertySignature>
  readonly value: object
}

export type Opened =
  | Collection
  | Struct
  /** An `Option` whose JSON has a tag. */
  | { readonly _tag: "Some"; readonly content: Typed }
  | { readonly _tag: "Leaf" }

const leaf: Opened = { _tag: "Leaf" }

export const isKey = (key: unknown): key is Key => isScalar(key) || (Array.isArray(key) && key.every(isKey))

const mapOf = (value: object, keyAst: AST, rowAst: AST): Opened => {
  const make = (kind: string, rows: Iterable<Row>, size: number, find: Collection["find"]): Collection => (
    { _tag: "Collection", kind, value, layout: "pairs", keyAst, rowAst, size: () => size, rows: () => rows, find }
  )
  if (SortedMap.isSortedMap(value)) {
    const kind = value instanceof Table ? "Table" : "SortedMap"
    return make(kind, value, value.size, (key) => isKey(key) ? SortedMap.get(value, key) : Option.none())
  }
  if (HashMap.isHashMap(value)) return make("HashMap", value, HashMap.size(value), (key) => HashMap.get(value, key))
  if (!(value instanceof Map)) return leaf
  return make("Map", value, value.size, (key) => value.has(key) ? Option.some(value.get(key)) : Option.none())
}

const listOf = (value: object, rowAst: AST): Opened => {
  const make = (
    kind: string,
    all: Iterable<unknown>,
    size: number,
    at?: (position: number) => unknown
  ): Collection => ({
    _tag: "Collection",
    kind,
    value,
    layout: "values",
    keyAst: Schema.Int.ast,
    rowAst,
    size: () => size,
    rows: () => Iterable.map(all, (row, position): Row => [position, row]),
    find: at && ((key) => isPosition(key) && key < size ? Option.some(at(key)) : Option.none())
  })
  if (Array.isArray(value)) return make("Array", value, value.length, (position) => value[position])
  if (Chunk.isChunk(value)) return make("Chunk", value, value.length, (position) => Chunk.getUnsafe(value, position))
  if (HashSet.isHashSet(value)) return make("HashSet", value, HashSet.size(value))
  return value instanceof Set ? make("Set", value, value.size) : leaf
}

const isPosition = Schema.is(Schema.Natural)

const objectOf = (value: object, { indexSignatures, propertySignatures: fields }: SchemaAST.Objects): Opened => {
  const [signature] = indexSignatures
  if (signature === undefined) return fields.length > 0 ? { _tag: "Struct", fields, value } : leaf
  if (indexSignatures.length + fields.length > 1 || !isPlain(value)) return leaf
  // Listing the keys of a large record is slow, and cannot pause.
  let listed: ReadonlyArray<string> | undefined
  const keys = () => listed ??= Object.keys(value)
  return {
    _tag: "Collection",
    kind: "Record",
    value,
    layout: "object",
    keyAst: Schema.String.ast,
    rowAst: signature.type,
    size: () => keys().length,
    rows: () => Iterable.map(keys(), (key): Row => [key, Reflect.get(value, key)]),
    find: (key) => Object.hasOwn(value, String(key)) ? Option.some(Reflect.get(value, String(key))) : Option.none()
  }
}

/** Removes the classes, defaults and suspensions around a schema, none of which changes the JSON of a value. */
const unwrap: (ast: AST) => AST = memoize((ast: AST): AST => {
  const isSuspended = ast._tag === "Suspend" && ast.encoding === undefined
  const inner = isSuspended ? ast.thunk() : structOf(ast) ?? withoutDefault(ast) ?? withoutOptionalKey(ast)
  return inner === undefined ? ast : unwrap(inner)
})

/** Whether an object may belong to a member of a union. It looks only at the top level, because validating is slow. */
const mayMatch = (member: AST, value: object): boolean => {
  const ast = unwrap(member)
  if (ast._tag === "Union") return ast.types.some((type) => mayMatch(type, value))
  if (ast._tag === "Arrays") return Array.isArray(value)
  if (ast._tag !== "Objects") return ["Declaration", "Suspend", "Any", "Unknown", "ObjectKeyword"].includes(ast._tag)
  return !Array.isArray(value) && ast.propertySignatures.every(({ name, type }) =>
    hasField(value, String(name))
      ? type._tag !== "Literal" || type.literal === Reflect.get(value, name)
      : SchemaAST.isOptional(type)
  )
}

/** A value with a custom encoding is a leaf, and so is one that resembles several members of its union. */
export const open = (typed: Typed): Opened => {
  const ast = unwrap(typed.ast)
  const value = typed.value
  if (!isObject(value)) return leaf
  const some = Option.isOption(value) && Option.isSome(value) ? value : undefined
  if (ast.encoding !== undefined) {
    const content = someOf(ast)
    return some && content ? open({ ast: content, value: some.value }) : leaf
  }
  if (ast._tag === "Objects") return objectOf(value, ast)
  if (ast._tag === "Union") {
    const [only, other] = ast.types.filter((member) => mayMatch(member, value))
    return only !== undefined && other === undefined ? open({ ast: only, value }) : leaf
  }
  const [first, second] = partsOf(ast)
  if (first === undefined) return leaf
  if (some && idOf(ast) === "effect/schema/Option") return { _tag: "Some", content: { ast: first, value: some.value } }
  if (kindOf(ast) === undefined && idOf(ast) !== "effect/schema/Chunk") return leaf
  return second === undefined || ast._tag === "Arrays" ? listOf(value, first) : mapOf(value, first, second)
}

/** Like `open`, but looks through `Option`s, as paths do. */
export const openContent = (typed: Typed): Exclude<Opened, { readonly _tag: "Some" }> => {
  const opened = open(typed)
  return opened._tag === "Some" ? openContent(opened.content) : opened
}

/** Returns undefined if an optional field is absent. */
export const fieldOf = ({ value }: Struct, { name, type }: SchemaAST.PropertySignature): Typed | undefined =>
  hasField(value, String(name)) ? { ast: type, value: Reflect.get(value, name) } : undefined

export interface Located {
  readonly path: ReadonlyArray<string>
  readonly collection: Collection
}

/** The collections that are not inside another collection, in the order of the schema. */
export const collectionsIn = (typed: Typed, path: ReadonlyArray<string> = []): ReadonlyArray<Located> => {
  const opened = openContent(typed)
  if (opened._tag !== "Struct") return opened._tag === "Leaf" ? [] : [{ path, collection: opened }]
  return opened.fields.flatMap((field) => {
    const content = fieldOf(opened, field)
    return content === undefined ? [] : collectionsIn(content, [...path, String(field.name)])
  })
}
