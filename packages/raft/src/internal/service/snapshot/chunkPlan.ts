/**
 * The chunk plan of a state: the parts of its schema that can grow large, and so are encoded and decoded a few elements
 * at a time.
 *
 * These are arrays, sets, maps and records, at any depth under structs, maps, arrays, `NullOr` and `optional`. A part
 * with a custom encoding is a single value (`Whole`), because its JSON need not consist of its elements' JSON.
 */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { type Kind, kindOf } from "../codec/shape.ts"
import type { Codec } from "../codec/uncheckedCodec.ts"
import { make as codecOf } from "./partCodec.ts"

export type Plan = Whole | Elements | Entries | Pair | Fields | Nullable

/** A value that is encoded and decoded in one step. */
export interface Whole {
  readonly _tag: "Whole"
  readonly codec: Codec
}

/** An array, set or map. Its JSON is an array of its elements. */
export interface Elements {
  readonly _tag: "Elements"
  readonly kind: Kind
  /** The codec for a batch of elements. */
  readonly codec: Codec
  readonly element: Plan
}

/** A record. */
export interface Entries {
  readonly _tag: "Entries"
  /** The codec for a batch of entries. */
  readonly codec: Codec
  readonly value: Plan
}

/** A map entry. */
export interface Pair {
  readonly _tag: "Pair"
  readonly key: Codec
  readonly value: Plan
}

/** A struct, with its fields in schema order. */
export interface Fields {
  readonly _tag: "Fields"
  readonly names: ReadonlyArray<string>
  /** The codec for the struct without its large fields. */
  readonly small: Codec
  readonly large: ReadonlyMap<string, Plan>
  /** The large fields that are not optional. */
  readonly required: ReadonlyArray<string>
}

/** A large value that may be null or undefined. */
export interface Nullable {
  readonly _tag: "Nullable"
  readonly nullish: Codec
  readonly value: Plan
}

const whole = (ast: SchemaAST.AST): Whole => ({ _tag: "Whole", codec: codecOf(ast) })

/** Creates the chunk plan for a schema. */
export const make = (ast: SchemaAST.AST): Plan => {
  if (ast.encoding !== undefined) return whole(ast)
  if (ast._tag === "Union") return makeNullable(ast) ?? whole(ast)
  if (ast._tag === "Objects") return (isRecord(ast) ? makeEntries(ast) : makeFields(ast)) ?? whole(ast)
  return makeElements(ast) ?? whole(ast)
}

const makeElements = (ast: SchemaAST.AST): Plan | undefined => {
  const kind = kindOf(ast)
  if (kind === undefined) return undefined
  const [first, second] = ast._tag === "Arrays" ? ast.rest : ast._tag === "Declaration" ? ast.typeParameters : []
  if (first === undefined) return undefined
  if (second === undefined) return { _tag: "Elements", kind, codec: codecOf(arrayOf(first)), element: make(first) }
  const pair = new SchemaAST.Arrays(false, [first, second], [])
  const element: Pair = { _tag: "Pair", key: codecOf(first), value: make(second) }
  return { _tag: "Elements", kind, codec: codecOf(arrayOf(pair)), element }
}

const arrayOf = (element: SchemaAST.AST) => new SchemaAST.Arrays(false, [], [element])

const isRecord = ({ indexSignatures, propertySignatures }: SchemaAST.Objects): boolean =>
  propertySignatures.length === 0 && indexSignatures.length === 1

const makeEntries = (ast: SchemaAST.Objects): Plan | undefined => {
  const [signature] = ast.indexSignatures
  // Any other key schema has checks or an encoding.
  if (signature === undefined || signature.parameter !== Schema.String.ast) return undefined
  return { _tag: "Entries", codec: codecOf(ast), value: make(signature.type) }
}

const makeFields = ({ indexSignatures, propertySignatures }: SchemaAST.Objects): Plan | undefined => {
  if (indexSignatures.length > 0) return undefined
  const names: Array<string> = []
  const large = new Map<string, Plan>()
  for (const { name, type } of propertySignatures) {
    if (typeof name !== "string") return undefined
    names.push(name)
    const plan = make(type)
    if (plan._tag !== "Whole") large.set(name, plan)
  }
  if (large.size === 0) return undefined
  const small = new SchemaAST.Objects(propertySignatures.filter(({ name }) => !large.has(String(name))), [])
  const required = propertySignatures.filter(({ name, type }) => large.has(String(name)) && !SchemaAST.isOptional(type))
  return {
    _tag: "Fields",
    names,
    small: codecOf(small),
    large,
    required: required.map(({ name }) => String(name))
  }
}

/** `NullOr`, `UndefinedOr` or `optional` of a large value. */
const makeNullable = (ast: SchemaAST.Union): Plan | undefined => {
  const isNullish = ({ _tag }: SchemaAST.AST) => _tag === "Null" || _tag === "Undefined"
  const [value, ...others] = ast.types.filter((type) => !isNullish(type))
  if (value === undefined || others.length > 0) return undefined
  const plan = make(value)
  const nullish = new SchemaAST.Union(ast.types.filter(isNullish))
  return plan._tag === "Whole"
    ? undefined
    : { _tag: "Nullable", nullish: codecOf(nullish), value: plan }
}
