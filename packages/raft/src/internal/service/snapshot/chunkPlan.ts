/**
 * How the JSON of a state is cut into portions: which parts of a schema can hold so much that they are written and read
 * a few members at a time.
 *
 * These are arrays, sets, maps and records, at any depth below structs, maps, arrays, `NullOr` and `optional`. A part
 * with an encoding of its own is one value (`Whole`): its JSON need not be that of its members.
 */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { schemaId } from "../../sortedMap/sortedMap.ts"
import { idOf } from "../codec/schemaAst.ts"
import { type Codec, make as makeCodec } from "../codec/uncheckedCodec.ts"

export type Form = Whole | Members | Entries | Pair | Fields | Perhaps

/** One value, which is written and read at once. */
export interface Whole {
  readonly _tag: "Whole"
  readonly codec: Codec
}

/** An array, a set or a map. Its JSON is an array of its members. */
export interface Members {
  readonly _tag: "Members"
  readonly kind: Kind
  /** Encodes and decodes an array of some of the members. */
  readonly codec: Codec
  readonly member: Form
}

/** A record. */
export interface Entries {
  readonly _tag: "Entries"
  /** Encodes and decodes a record of some of the entries. */
  readonly codec: Codec
  readonly value: Form
}

/** A member of a map. */
export interface Pair {
  readonly _tag: "Pair"
  readonly key: Codec
  readonly value: Form
}

/** A struct. Its fields are in the order of the schema. */
export interface Fields {
  readonly _tag: "Fields"
  readonly names: ReadonlyArray<string>
  /** Encodes and decodes the struct without its large fields. */
  readonly small: Codec
  readonly large: ReadonlyMap<string, Form>
  /** The large fields that are not optional. */
  readonly required: ReadonlyArray<string>
}

/** A large value, or null or undefined. */
export interface Perhaps {
  readonly _tag: "Perhaps"
  readonly nothing: Codec
  readonly value: Form
}

export type Kind = "Array" | "HashMap" | "ReadonlyMap" | "SortedMap" | "HashSet" | "ReadonlySet"

/** The collections by the names of their schemas. */
const kinds: ReadonlyMap<unknown, Kind> = new Map([
  ["effect/schema/HashMap", "HashMap"],
  ["effect/schema/ReadonlyMap", "ReadonlyMap"],
  [schemaId, "SortedMap"],
  ["effect/schema/HashSet", "HashSet"],
  ["effect/schema/ReadonlySet", "ReadonlySet"]
])

/** Returns the kind of collection that a declaration stands for. */
export const kindOf = (ast: SchemaAST.AST): Kind | undefined => {
  if (ast._tag === "Arrays") {
    // An array that is never empty has one element of the same type before the others.
    const isUniform = ast.rest.length === 1 && ast.elements.every((element) => element === ast.rest[0])
    return isUniform ? "Array" : undefined
  }
  return kinds.get(idOf(ast))
}

const codecOf = (ast: SchemaAST.AST): Codec => makeCodec(Schema.make<Schema.Codec<unknown, unknown>>(ast))

const whole = (ast: SchemaAST.AST): Whole => ({ _tag: "Whole", codec: codecOf(ast) })

/** Finds the form of the JSON that a schema gives. */
export const make = (ast: SchemaAST.AST): Form => {
  if (ast.encoding !== undefined) return whole(ast)
  if (ast._tag === "Union") return makePerhaps(ast) ?? whole(ast)
  if (ast._tag === "Objects") return (isRecord(ast) ? makeEntries(ast) : makeFields(ast)) ?? whole(ast)
  return makeMembers(ast) ?? whole(ast)
}

const makeMembers = (ast: SchemaAST.AST): Form | undefined => {
  const kind = kindOf(ast)
  if (kind === undefined) return undefined
  const [first, second] = ast._tag === "Arrays" ? ast.rest : ast._tag === "Declaration" ? ast.typeParameters : []
  if (first === undefined) return undefined
  if (second === undefined) return { _tag: "Members", kind, codec: codecOf(arrayOf(first)), member: make(first) }
  const pair = new SchemaAST.Arrays(false, [first, second], [])
  const member: Pair = { _tag: "Pair", key: codecOf(first), value: make(second) }
  return { _tag: "Members", kind, codec: codecOf(arrayOf(pair)), member }
}

const arrayOf = (member: SchemaAST.AST) => new SchemaAST.Arrays(false, [], [member])

const isRecord = ({ indexSignatures, propertySignatures }: SchemaAST.Objects): boolean =>
  propertySignatures.length === 0 && indexSignatures.length === 1

const makeEntries = (ast: SchemaAST.Objects): Form | undefined => {
  const [signature] = ast.indexSignatures
  // With another schema for the names, they have checks or an encoding.
  if (signature === undefined || signature.parameter !== Schema.String.ast) return undefined
  return { _tag: "Entries", codec: codecOf(ast), value: make(signature.type) }
}

const makeFields = ({ indexSignatures, propertySignatures }: SchemaAST.Objects): Form | undefined => {
  if (indexSignatures.length > 0) return undefined
  const names: Array<string> = []
  const large = new Map<string, Form>()
  for (const { name, type } of propertySignatures) {
    if (typeof name !== "string") return undefined
    names.push(name)
    const form = make(type)
    if (form._tag !== "Whole") large.set(name, form)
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

/** `NullOr`, `UndefinedOr` or `optional` of something large. */
const makePerhaps = (ast: SchemaAST.Union): Form | undefined => {
  const isNothing = ({ _tag }: SchemaAST.AST) => _tag === "Null" || _tag === "Undefined"
  const [value, ...others] = ast.types.filter((type) => !isNothing(type))
  if (value === undefined || others.length > 0) return undefined
  const form = make(value)
  const nothing = new SchemaAST.Union(ast.types.filter(isNothing))
  return form._tag === "Whole"
    ? undefined
    : { _tag: "Perhaps", nothing: codecOf(nothing), value: form }
}
