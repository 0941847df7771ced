/** Splits a value of a state into its fields or rows, each with its schema. */
import { memoize } from "effect/Function"
import * as Option from "effect/Option"
import * as SchemaAST from "effect/SchemaAST"
import { isObject, shapeOf } from "../../schema/ast/shape.ts"
import * as Rows from "../values/rows.ts"
import type { Typed } from "../values/values.ts"

type AST = SchemaAST.AST

/** No key is looked up here, so a `Map` with objects as keys has parts too. */
const partsOf = memoize((ast: AST) => Rows.partsOf(ast)._tag === "Opaque" ? shapeOf(ast) : Rows.partsOf(ast))

/** Selects the member of a union, and the content of a `Some`. A recursive schema is entered only on request. */
export const unwrap = (typed: Typed, entersRecursion = false): Typed => {
  const [ast, value] = typed
  if (!isObject(value)) return typed
  if (ast._tag === "Suspend" && entersRecursion) return unwrap([ast.thunk(), value], true)
  const shape = partsOf(ast)
  if (shape._tag === "Option" && Option.isOption(value) && Option.isSome(value)) {
    return unwrap([shape.value, value.value], entersRecursion)
  }
  const member = shape._tag === "Union" ? shape.members[shape.indexOf(value)] : undefined
  return member === undefined ? typed : unwrap([member, value], entersRecursion)
}

export type Fields = ReadonlyMap<string, AST>

const declaredFields = memoize((ast: AST): Option.Option<Fields> =>
  Option.map(
    Option.fromUndefinedOr(Rows.fieldsOf(partsOf(ast))),
    (fields) => new Map(fields.map(({ name, type }) => [String(name), type]))
  )
)

/** The fields of a struct or class. */
export const fieldsOf = (ast: AST): Fields | undefined => Option.getOrUndefined(declaredFields(ast))

/** Takes the keys of a record for its fields. */
export const keysOf = ([ast, value]: Typed): Fields | undefined => {
  const shape = partsOf(ast)
  return shape._tag === "Record" ? new Map(Object.keys(Object(value)).map((key) => [key, shape.value])) : undefined
}

export const fieldIn = (struct: unknown, name: string): unknown =>
  isObject(struct) && Object.hasOwn(struct, name) ? Reflect.get(struct, name) : undefined

export interface Collection {
  /** The key of an element of an array or set is its position. */
  readonly kind: "Array" | "Set" | "Map" | "Record"
  readonly key: AST
  readonly row: AST
  readonly entries: ReadonlyArray<Rows.Row>
}

/** The rows of a table, map, record, set or array. */
export const rowsOf = ([ast, value]: Typed): Collection | undefined => {
  if (!isObject(value)) return undefined
  const shape = partsOf(ast)
  const row = Rows.elementOf(shape)
  if (row !== undefined && Array.isArray(value)) {
    return { kind: "Array", key: SchemaAST.number, row, entries: [...value.entries()] }
  }
  if (!Rows.isKeyed(shape)) return undefined
  const entries = [...Rows.entriesOf(shape, value)]
  return shape.value === undefined
    ? { kind: "Set", key: SchemaAST.number, row: shape.key, entries: entries.map(([member], at) => [at, member]) }
    : { kind: shape._tag === "Record" ? "Record" : "Map", key: shape.key, row: shape.value, entries }
}
