/**
 * The snapshot codec of a value. A value that fails a schema check must still be stored. Disabling all checks could
 * make a union in a valid field select the wrong member. So the codec converts such a value part by part, as
 * normalization does, and disables checks only for the invalid parts.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { hasField, isObject, type Of, shapeOf } from "../../schema/ast/shape.ts"
import { isAmbiguous, withoutUndeclared } from "../../schema/codec/lossless/ambiguousUnions.ts"
import { checked, LostField } from "../../schema/codec/lossless/losslessCodec.ts"
import * as OrdinaryJson from "../../schema/codec/ordinary/ordinaryJson.ts"
import { classCodecOf } from "../../schema/codec/parsers/classCodec.ts"
import * as CompiledParsers from "../../schema/codec/parsers/compiledParsers.ts"
import { closestIn, type Codec, lossless } from "../../schema/codec/parsers/uncheckedCodec.ts"
import { collectAll } from "../../schema/values/collectionBuilder.ts"
import { withErrorFields } from "../../schema/values/errorClasses.ts"
import { isCollection } from "../../schema/values/isCollection.ts"
import { findDataChange, succeeds } from "../normalize/roundTripCheck.ts"

type AST = SchemaAST.AST
type Direction = keyof Codec
/** Throws on a mismatch. The caller then reports the schema's own error. */
type Convert = (input: unknown) => unknown

const schemaOf = (ast: AST) => Schema.make<Schema.Codec<unknown, unknown>>(ast)

/**
 * What a snapshot codec does if a union would drop a field. One undeclared field makes every union in a value select
 * its first matching member.
 *
 * - `checked` retries part by part, and throws if the field is still lost.
 * - `tolerant` retries too, but then drops the field.
 * - `unchecked` drops the field, as the snapshots of the legacy rule do.
 */
export type Conversion = "checked" | "tolerant" | "unchecked"

export interface PartCodec extends Codec {
  readonly ast: AST
}

/** Counts how often reading a state has met a value that may fail a check. */
export interface FailedChecks {
  count: number
}

export const make = (ast: AST, conversion: Conversion, failed: FailedChecks = { count: 0 }): PartCodec => {
  const { decode, encode } = codecOf(ast, conversion, failed)
  return { ast, decode, encode: OrdinaryJson.encoder(ast, encode) }
}

/** The converters for the parts are created on first use, because most states are valid. */
const codecOf = (ast: AST, conversion: Conversion, failed: FailedChecks): Codec => {
  const lazily = (direction: Direction): Convert => {
    let convert: Convert | undefined
    return (input) => (convert ??= byParts(ast, direction))(input)
  }
  const parts = shapeOf(ast)._tag === "Opaque"
    ? undefined
    : { encode: lazily("encode"), decode: lazily("decode") }
  const codec = lossless(schemaOf(ast), {
    encode: parts?.encode ?? mismatch,
    decode: (json) => {
      failed.count++
      return (parts?.decode ?? mismatch)(json)
    }
  })
  if (conversion === "unchecked") return codec
  const strict = ignoringCaches(ast, checked(schemaOf(ast), codec, parts))
  if (conversion === "checked") return strict
  return { encode: orElse(strict.encode, codec.encode), decode: orElse(strict.decode, codec.decode) }
}

const orElse = (convert: Convert, fallback: Convert): Convert => (input) => {
  try {
    return convert(input)
  } catch (error) {
    if (!(error instanceof LostField)) throw error
    return fallback(input)
  }
}

/** A cache in a class instance is an undeclared field. If a union loses a field, this codec retries without caches. */
const ignoringCaches = (ast: AST, { decode, encode }: Codec): Codec => ({
  decode,
  encode: (value) => {
    try {
      return encode(value)
    } catch (error) {
      if (!(error instanceof LostField)) throw error
      const stripped = withoutUndeclared(ast, value)
      if (findDataChange(ast, value, stripped) !== undefined) throw error
      return encode(stripped)
    }
  }
})

/**
 * Converts a part without splitting it. If a field of a union member fails a check, a member without that field may
 * still match. Such a part is encoded with checks disabled, so that it keeps the field.
 */
const whole = (ast: AST, direction: Direction): Convert => {
  const schema = schemaOf(ast)
  const convert = lossless(schema)[direction]
  if (direction === "decode" || !isAmbiguous(ast)) return convert
  const encode = CompiledParsers.encoder(Schema.toCodecJson(schema))
  const closest = closestIn(schema, encode)
  return (value) => {
    const matches = (disableChecks: boolean) => succeeds(encode, value, { disableChecks, onExcessProperty: "error" })
    return !matches(false) && matches(true) ? closest(value, { disableChecks: true }) : convert(value)
  }
}

const mismatch = (): never => {
  throw new TypeError("the value does not match its schema")
}

const entriesOf = (input: unknown): Map<string, unknown> =>
  isObject(input) && !isCollection(input) ? new Map(Object.entries(input)) : mismatch()

const byParts = (ast: AST, direction: Direction): Convert => {
  const shape = shapeOf(ast)
  switch (shape._tag) {
    case "Struct":
      return ofStruct(shape, direction)
    case "Record": {
      const convert = byParts(shape.value, direction)
      return (input) => Object.fromEntries([...entriesOf(input)].map(([name, value]) => [name, convert(value)]))
    }
    case "Array":
      return ofArray(shape, direction)
    case "Collection":
      return ofCollection(shape, direction)
    case "Option":
      return ofOption(shape, direction)
    case "Class": {
      const codec = classCodecOf(ast)
      const convert = byParts(shape.struct, direction)
      if (codec === undefined) return whole(ast, direction)
      return direction === "encode"
        ? (value) => convert(withErrorFields(codec.encode(value)))
        : (json) => codec.decode(convert(json))
    }
    case "Union": {
      if (shape.hasBigIntTag) return whole(ast, direction)
      const members = shape.members.map((member) => byParts(member, direction))
      const scalar = whole(ast, direction)
      return (input) => (members[shape.indexOf(input)] ?? scalar)(input)
    }
    case "Opaque":
      return whole(ast, direction)
  }
}

const ofStruct = ({ fields }: Of<"Struct">, direction: Direction): Convert => {
  const names = new Set(fields.map(({ name }) => name))
  const converters = fields.map((field) => ofField(field, direction))
  const optional = fields.filter(({ type }) => SchemaAST.isOptional(type)).map(({ name }) => String(name))
  return (input) => {
    const entries = entriesOf(input)
    // Effect's encoder also reads inherited and non-enumerable fields, such as an error's message. If such a field is
    // required, the mismatch makes the caller fall back to that encoder.
    if (direction === "encode" && isObject(input)) {
      for (const name of optional) if (hasField(input, name)) entries.set(name, Reflect.get(input, name))
    }
    if (direction === "decode" && [...entries.keys()].some((name) => !names.has(name))) return mismatch()
    return Object.fromEntries(converters.flatMap((convert) => convert(entries)))
  }
}

/** Converts one field of a struct to a key-value pair, unless the field is omitted. */
type Field = (struct: ReadonlyMap<string, unknown>) => ReadonlyArray<readonly [string, unknown]>

const ofField = (field: SchemaAST.PropertySignature, direction: Direction): Field => {
  const name = String(field.name)
  const type = field.type
  if (type.encoding !== undefined && shapeOf(type)._tag === "Opaque") {
    // Convert a struct with only this field, because a transformation may add or omit the field's key.
    const convert = whole(new SchemaAST.Objects([field], []), direction)
    return (struct) => [...entriesOf(convert(struct.has(name) ? { [name]: struct.get(name) } : {}))]
  }
  const convert = byParts(type, direction)
  return (struct) =>
    struct.has(name) ? [[name, convert(struct.get(name))]] : SchemaAST.isOptional(type) ? [] : mismatch()
}

const ofArray = (shape: Of<"Array">, direction: Direction): (input: unknown) => ReadonlyArray<unknown> => {
  const elements = shape.elements.map((element) => byParts(element, direction))
  const rest = shape.rest === undefined ? mismatch : byParts(shape.rest, direction)
  return (input) =>
    Array.isArray(input) && input.length >= elements.length
      ? Array.from(input, (element, index) => (elements[index] ?? rest)(element))
      : mismatch()
}

const ofCollection = ({ indexes, key, kind, value }: Of<"Collection">, direction: Direction): Convert => {
  const rest = value === undefined ? key : new SchemaAST.Arrays(false, [key, value], [])
  const convert = ofArray({ _tag: "Array", elements: [], rest }, direction)
  if (direction === "encode") {
    return (input) => isObject(input) && isCollection(input) ? convert([...input]) : mismatch()
  }
  return (json) => collectAll({ kind, indexes }, convert(json))
}

/** Effect's codec converts the `Option` itself, and passes its value through. */
const ofOption = (shape: Of<"Option">, direction: Direction): Convert => {
  const outer = whole(Schema.Option(Schema.Any).ast, direction)
  const convert = byParts(shape.value, direction)
  const map: Convert = (option) => Option.isOption(option) ? Option.map(option, convert) : mismatch()
  return direction === "encode" ? (value) => outer(map(value)) : (json) => map(outer(json))
}
