/**
 * The snapshot codec of a value. A value that fails a schema check must still be stored. Disabling all checks could
 * make a union in a valid field select the wrong member. So the codec converts such a value part by part, as
 * normalization does, and disables checks only for the invalid parts.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { isAmbiguous, withoutUndeclared } from "../codec/ambiguousUnions.ts"
import { classCodecOf } from "../codec/classCodec.ts"
import * as CompiledParsers from "../codec/compiledParsers.ts"
import { withErrorFields } from "../codec/errorClasses.ts"
import { checked, LostField } from "../codec/losslessCodec.ts"
import { isCollection } from "../codec/schema/isCollection.ts"
import { hasField, isObject, type Of, shapeOf } from "../codec/schema/shape.ts"
import { closestIn, type Codec, lossless } from "../codec/uncheckedCodec.ts"
import { findDataChange, succeeds } from "../determinism/roundTripCheck.ts"
import { collect } from "./collectionBuilder.ts"

type AST = SchemaAST.AST
type Direction = keyof Codec
interface Mode {
  readonly direction: Direction
  /** Whether the codec is the `frozen` variant; see `Conversion`. */
  readonly isFrozen: boolean
}
/** Throws on a mismatch. The caller then reports the schema's own error. */
type Convert = (input: unknown) => unknown

const schemaOf = (ast: AST) => Schema.make<Schema.Codec<unknown, unknown>>(ast)

/**
 * The variants of the snapshot codec. A node encodes and decodes the state when it applies the log entry that enables
 * normalization. A replay must get the same result, so the older variants must stay.
 *
 * - `checked` keeps every field of a union, or throws. One undeclared field makes every union in the value select its
 *   first matching member. So before it throws, this variant retries part by part.
 * - `portable` decodes as `checked` does in older versions. It tests whether a rolled-back node can read a snapshot.
 * - `tolerant` keeps every field that `checked` keeps. Where `checked` throws, it falls back to `exact`.
 * - `exact` is the variant that came with `valueCapability`. It may drop a field of a union.
 * - `frozen` came with `unionCapability`. When it converts part by part, it also drops an error class's optional
 *   `message` and `cause`, and may decode a bigint tag as a string.
 * - `original` predates `unionCapability`. It never converts part by part, and passes a struct's large fields to the
 *   codec for its small fields.
 */
export type Conversion = "checked" | "portable" | "tolerant" | "exact" | "frozen" | "original"

/**
 * The variant for a state under the legacy rule. State hashes must use it, and so must the round trip at the entry that
 * enables normalization. The variant's result must be the same before and after a restore; see
 * `legacySnapshotConversion`.
 */
export const legacyConversion: Conversion = "exact"

export interface PartCodec extends Codec {
  readonly ast: AST
}

export const make = (ast: AST, conversion: Conversion): PartCodec => ({ ...codecOf(ast, conversion), ast })

/** The converters for the parts are created on first use, because most states are valid. */
const codecOf = (ast: AST, conversion: Conversion): Codec => {
  const lazily = (direction: Direction): Convert => {
    let convert: Convert | undefined
    return (input) => (convert ??= byParts(ast, { direction, isFrozen: conversion === "frozen" }))(input)
  }
  const parts = conversion === "original" || shapeOf(ast)._tag === "Opaque"
    ? undefined
    : { encode: lazily("encode"), decode: lazily("decode") }
  const codec = lossless(schemaOf(ast), parts)
  if (conversion === "portable") return checked(schemaOf(ast), codec, parts, { ignoresDerived: false })
  if (conversion !== "checked" && conversion !== "tolerant") return codec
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
const whole = (ast: AST, { direction }: Mode): Convert => {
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

const enumerableFieldsOf: Convert = (input) => Object.fromEntries(entriesOf(input))

const byParts = (ast: AST, mode: Mode): Convert => {
  const shape = shapeOf(ast)
  switch (shape._tag) {
    case "Struct":
      return ofStruct(shape, mode)
    case "Record": {
      const convert = byParts(shape.value, mode)
      return (input) => Object.fromEntries([...entriesOf(input)].map(([name, value]) => [name, convert(value)]))
    }
    case "Array":
      return ofArray(shape, mode)
    case "Collection":
      return ofCollection(shape, mode)
    case "Option":
      return ofOption(shape, mode)
    case "Class": {
      const [codec, convert] = [classCodecOf(ast), byParts(shape.struct, mode)]
      if (codec === undefined) return whole(ast, mode)
      return mode.direction === "encode"
        ? (value) => convert((mode.isFrozen ? enumerableFieldsOf : withErrorFields)(codec.encode(value)))
        : (json) => codec.decode(convert(json))
    }
    case "Union": {
      if (shape.hasBigIntTag && !mode.isFrozen) return whole(ast, mode)
      const [members, scalar] = [shape.members.map((member) => byParts(member, mode)), whole(ast, mode)]
      return (input) => (members[shape.indexOf(input)] ?? scalar)(input)
    }
    case "Opaque":
      return whole(ast, mode)
  }
}

const ofStruct = ({ fields }: Of<"Struct">, mode: Mode): Convert => {
  const names = new Set(fields.map(({ name }) => name))
  const converters = fields.map((field) => ofField(field, mode))
  const optional = fields.filter(({ type }) => SchemaAST.isOptional(type)).map(({ name }) => String(name))
  return (input) => {
    const entries = entriesOf(input)
    // Effect's encoder also reads inherited and non-enumerable fields, such as an error's message. If such a field is
    // required, the mismatch makes the caller fall back to that encoder.
    if (mode.direction === "encode" && isObject(input)) {
      for (const name of optional) if (hasField(input, name)) entries.set(name, Reflect.get(input, name))
    }
    if (mode.direction === "decode" && [...entries.keys()].some((name) => !names.has(name))) return mismatch()
    return Object.fromEntries(converters.flatMap((convert) => convert(entries)))
  }
}

/** Converts one field of a struct to a key-value pair, unless the field is omitted. */
type Field = (struct: ReadonlyMap<string, unknown>) => ReadonlyArray<readonly [string, unknown]>

const ofField = (field: SchemaAST.PropertySignature, mode: Mode): Field => {
  const [name, type] = [String(field.name), field.type]
  if (type.encoding !== undefined && shapeOf(type)._tag === "Opaque") {
    // Convert a struct with only this field, because a transformation may add or omit the field's key.
    const convert = whole(new SchemaAST.Objects([field], []), mode)
    return (struct) => [...entriesOf(convert(struct.has(name) ? { [name]: struct.get(name) } : {}))]
  }
  const convert = byParts(type, mode)
  return (struct) =>
    struct.has(name) ? [[name, convert(struct.get(name))]] : SchemaAST.isOptional(type) ? [] : mismatch()
}

const ofArray = (shape: Of<"Array">, mode: Mode): (input: unknown) => ReadonlyArray<unknown> => {
  const elements = shape.elements.map((element) => byParts(element, mode))
  const rest = shape.rest === undefined ? mismatch : byParts(shape.rest, mode)
  return (input) =>
    Array.isArray(input) && input.length >= elements.length
      ? Array.from(input, (element, index) => (elements[index] ?? rest)(element))
      : mismatch()
}

const ofCollection = ({ key, kind, value }: Of<"Collection">, mode: Mode): Convert => {
  const rest = value === undefined ? key : new SchemaAST.Arrays(false, [key, value], [])
  const convert = ofArray({ _tag: "Array", elements: [], rest }, mode)
  if (mode.direction === "encode") {
    return (input) => isObject(input) && isCollection(input) ? convert([...input]) : mismatch()
  }
  return (json) => {
    const collection = collect(kind)
    collection.add(convert(json))
    return collection.end()
  }
}

/** Effect's codec converts the `Option` itself, and passes its value through. */
const ofOption = (shape: Of<"Option">, mode: Mode): Convert => {
  const [outer, convert] = [whole(Schema.Option(Schema.Any).ast, mode), byParts(shape.value, mode)]
  const map: Convert = (option) => Option.isOption(option) ? Option.map(option, convert) : mismatch()
  return mode.direction === "encode" ? (value) => outer(map(value)) : (json) => map(outer(json))
}
