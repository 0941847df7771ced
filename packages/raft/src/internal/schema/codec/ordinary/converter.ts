/**
 * Converts ordinary values without Effect's parsers, which are slow for classes, dates and transformations.
 *
 * A value is ordinary if its JSON and its round trip follow from its structure, whether or not it passes its checks. It
 * consists of JSON scalars, dates, arrays, structs, classes and unambiguous unions, and has no undeclared fields. A
 * field may have a decoding default, or be an encoded `Option`. Callers leave every other value to Effect.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { addsOnlyBuiltIn } from "../../ast/builtInLinks.ts"
import { withoutOptionalKey } from "../../ast/decodingDefault.ts"
import { idOf, isClass, membersOf, partsOf, structOf, tagOf } from "../../ast/schemaAst.ts"
import { isObject, shapeOf } from "../../ast/shape.ts"
import { presentOf, presentSomeOf } from "../lossless/presentValue.ts"
import { isArray, isSome, isStruct, millisOfDate, millisOfUtc } from "./timeValues.ts"

type AST = SchemaAST.AST
export type Fields = Record<string, unknown>

/** Returns undefined if the value is not ordinary. */
export type Convert = (value: unknown) => unknown

/** Builds the parts of the output that are not plain JSON. A function may decline a value by returning undefined. */
export interface Target {
  readonly date: (millis: number) => unknown
  readonly utc: (millis: number) => unknown
  readonly some: Convert
  readonly instance: (ast: AST, struct: SchemaAST.Objects) => (original: object, fields: Fields) => unknown
  /** Converts a struct whose only field is encoded, and is `None` or null. The result is cached. */
  readonly empty: (struct: SchemaAST.Objects, value: Fields) => Fields | undefined
}

/** Returns undefined if a part of the schema has no ordinary values. */
export const make = (ast: AST, target: Target): Convert | undefined => {
  const struct = structOf(ast)
  if (struct !== undefined) return ofClass(ast, struct, target)
  if (ast.encoding !== undefined) return undefined
  switch (ast._tag) {
    case "Objects": {
      const convert = ofFields(ast, target)
      return convert && ((value) => isStruct(value) ? convert(value) : undefined)
    }
    case "Arrays":
      return ofArray(ast, target)
    case "Union":
      return ofUnion(ast, target)
    case "Declaration":
      if (hasCodecOf(ast, Schema.Date.ast)) return ofDate(millisOfDate, target.date)
      return hasCodecOf(ast, Schema.DateTimeUtc.ast) ? ofDate(millisOfUtc, target.utc) : undefined
    default:
      return ofScalar(ast)
  }
}

const keepNumber: Convert = (value) => Number.isFinite(value) && !Object.is(value, -0) ? value : undefined

const ofScalar = (ast: AST): Convert | undefined => {
  if (ast.encoding !== undefined) return undefined
  switch (ast._tag) {
    case "String":
      return (value) => typeof value === "string" ? value : undefined
    case "Boolean":
      return (value) => typeof value === "boolean" ? value : undefined
    case "Number":
      return keepNumber
    case "Literal": {
      const { literal } = ast
      const isJson = typeof literal === "string" || typeof literal === "boolean" || keepNumber(literal) !== undefined
      return isJson ? (value) => Object.is(value, literal) ? value : undefined : undefined
    }
    default:
      return undefined
  }
}

/** An annotation can replace the JSON of a built-in type. */
const hasCodecOf = (ast: AST, other: AST): boolean =>
  idOf(ast) === idOf(other) && ast.annotations?.["toCodecJson"] === other.annotations?.["toCodecJson"]

const ofDate = (millisOf: typeof millisOfDate, build: Target["date"]): Convert => (value) => {
  const millis = millisOf(value)
  return millis === undefined ? undefined : build(millis)
}

const allOf = <A>(parts: ReadonlyArray<A | undefined>): ReadonlyArray<A> | undefined =>
  parts.every((part): part is A => part !== undefined) ? parts : undefined

const ofArray = (ast: SchemaAST.Arrays, target: Target): Convert | undefined => {
  const parts = shapeOf(ast)._tag === "Array" ? allOf(partsOf(ast).map((part) => make(part, target))) : undefined
  const { length } = ast.elements
  return parts && ((value) => {
    if (!isArray(value) || !Array.isArray(value) || value.length < length) return undefined
    const elements: Array<unknown> = value.slice()
    for (let at = 0; at < elements.length; at++) {
      elements[at] = parts[Math.min(at, length)]?.(elements[at])
      if (elements[at] === undefined) return undefined
    }
    return elements
  })
}

/** Flattens nested unions. One that has a transformation, or must match exactly once, counts as one member. */
export const alternativesOf = (ast: AST): ReadonlyArray<AST> =>
  ast._tag === "Union" && ast.encoding === undefined && ast.options?.mode !== "oneOf"
    ? ast.types.flatMap(alternativesOf)
    : [ast]

const ofUnion = (ast: SchemaAST.Union, target: Target): Convert | undefined => {
  const all = alternativesOf(ast)
  if (all.includes(ast)) return undefined
  const nullish = all.filter(({ _tag, encoding }) => !encoding && (_tag === "Null" || _tag === "Undefined"))
  const members = all.filter((member) => !nullish.includes(member))
  const [first, second] = members
  const convert = first && !second ? make(first, target) : ofScalars(members) ?? ofTagged(members, target)
  // Null is also the JSON of undefined.
  const keepsNull = nullish.length > 0 && nullish.every(({ _tag }) => _tag === "Null")
  return convert && keepsNull ? (value) => value === null ? null : convert(value) : convert
}

/** In a union, these strings may be decoded as numbers. */
const numberNames: ReadonlyArray<unknown> = ["NaN", "Infinity", "-Infinity"]

const ofScalars = (members: ReadonlyArray<AST>): Convert | undefined => {
  const all = allOf(members.map(ofScalar))
  return all &&
    ((value) => all.some((keep) => keep(value) !== undefined) && !numberNames.includes(value) ? value : undefined)
}

const ofTagged = (members: ReadonlyArray<AST>, target: Target): Convert | undefined => {
  const tag = tagOf(members.map((member) => member._tag === "Objects" ? member : structOf(member)), false)
  const all = allOf(members.map((member) => make(member, target)))
  if (tag === undefined || all === undefined) return undefined
  const byTag = new Map<unknown, Convert | undefined>(tag.tags.map((each, at) => [each, all[at]]))
  return (value) => byTag.get(Object(value)[tag.name])?.(value)
}

const ofClass = (ast: AST, struct: SchemaAST.Objects, target: Target): Convert | undefined => {
  const transformation = ast.encoding?.[0].transformation
  const encodesFields = transformation?._tag === "Transformation" && transformation.encode._tag === "Passthrough"
  const convert = encodesFields && isClass(ast) ? ofFields(struct, target) : undefined
  if (convert === undefined) return undefined
  const build = target.instance(ast, struct)
  return (value) => {
    if (!isObject(value)) return undefined
    const fields = convert(Object(value))
    return fields && build(value, fields)
  }
}

interface Field {
  readonly name: string
  readonly mayBeMissing: boolean
  readonly convert: Convert
  /** For an encoded field. It returns a struct, because a transformation may omit the key. */
  readonly convertEmpty: ((value: unknown) => Fields | undefined) | undefined
}

const none: unknown = Option.none()

const ofFields = (ast: SchemaAST.Objects, target: Target): ((value: Fields) => Fields | undefined) | undefined => {
  const shape = shapeOf(ast)
  const fields = shape._tag === "Struct" ? allOf(shape.fields.map((field) => ofField(field, target))) : undefined
  return fields && ((value) => {
    const output: Fields = {}
    let present = fields.length
    for (const { convert, convertEmpty, mayBeMissing, name } of fields) {
      const field = value[name]
      if (mayBeMissing && !(name in value)) {
        present--
      } else if (convertEmpty !== undefined && (field === none || field === null)) {
        const struct = convertEmpty(field)
        if (struct === undefined) return undefined
        if (name in struct) output[name] = struct[name]
      } else {
        const converted = convert(field)
        if (converted === undefined) return undefined
        output[name] = converted
      }
    }
    return Object.keys(value).length === present ? output : undefined
  })
}

const ofField = (signature: SchemaAST.PropertySignature, target: Target): Field | undefined => {
  const name = String(signature.name)
  const type = withoutOptionalKey(signature.type) ?? signature.type
  // Effect recognizes its own types by keys that start with a tilde.
  if (name in Object.prototype || name.startsWith("~")) return undefined
  const convert = ofPresent(type, target)
  if (convert === undefined) return undefined
  if (type.encoding === undefined || structOf(type) !== undefined) {
    return { name, mayBeMissing: SchemaAST.isOptional(type), convert, convertEmpty: undefined }
  }
  const known = new Map<unknown, Fields | undefined>()
  const convertEmpty = (value: unknown) => {
    if (!known.has(value)) known.set(value, target.empty(new SchemaAST.Objects([signature], []), { [name]: value }))
    return known.get(value)
  }
  return { name, mayBeMissing: false, convert, convertEmpty }
}

/** Converts the value of a field, which may have a default or be an encoded `Option`. */
const ofPresent = (ast: AST, target: Target): Convert | undefined => {
  const present = presentOf(ast)
  if (present !== undefined) {
    const isSame = areAlike(SchemaAST.toEncoded(ast), SchemaAST.toEncoded(present)) &&
      areAlike(SchemaAST.toType(ast), SchemaAST.toType(present))
    return isSame && addsOnlyBuiltIn(ast, present) ? ofPresent(present, target) : undefined
  }
  const some = presentSomeOf(ast)
  if (some === undefined) return make(ast, target)
  if (!addsOnlyBuiltIn(ast, some)) return undefined
  const convert = make(withoutOptionalKey(some) ?? some, target)
  return convert && ((value) => {
    const converted = isSome(value) ? convert(Option.getOrUndefined(value)) : undefined
    // Null may be the JSON of `None`.
    return converted === undefined || converted === null ? undefined : target.some(converted)
  })
}

const definedMembersOf = (ast: AST): ReadonlyArray<AST> => membersOf(ast).filter(({ _tag }) => _tag !== "Undefined")

/** The literal of a schema, or the names of its fields. */
const labelOf = (ast: AST): unknown =>
  ast._tag === "Objects"
    ? JSON.stringify(ast.propertySignatures.map(({ name }) => name))
    : ast._tag === "Literal" && ast.literal

/** A default that is written with `Schema.decodeTo` may have another type on each side. */
const areAlike = (one: AST, other: AST): boolean => {
  const members = definedMembersOf(one)
  const others = definedMembersOf(other)
  return members.length === others.length && members.every((member, at) => {
    const twin = others[at]
    return twin?._tag === member._tag && hasCodecOf(member, twin) && labelOf(member) === labelOf(twin)
  })
}
