/**
 * A chunk plan lists the parts of a state that can grow large. Snapshots encode and decode these parts a few elements
 * at a time.
 *
 * These are arrays, sets, maps and records, at any depth under structs, maps, arrays, classes, tagged unions,
 * `Option`, `NullOr`, `optional` and decoding defaults. A part with a custom encoding is a single value (`Whole`),
 * because its encoder may need all elements together.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { withoutDefault } from "../../schema/ast/decodingDefault.ts"
import { isEncodedOption } from "../../schema/ast/encodedOption.ts"
import { isEncodedLiteral, structOf, tagOf } from "../../schema/ast/schemaAst.ts"
import { canGrow, type Kind, kindOf, shapeOf } from "../../schema/ast/shape.ts"
import { isAmbiguous } from "../../schema/codec/lossless/ambiguousUnions.ts"
import { presentOf, presentSomeOf } from "../../schema/codec/lossless/presentValue.ts"
import { ValidMaps } from "../../schema/codec/lossless/validMaps.ts"
import { classCodecOf } from "../../schema/codec/parsers/classCodec.ts"
import type { Codec } from "../../schema/codec/parsers/uncheckedCodec.ts"
import { indexesOf } from "../../table/table.ts"
import type { Index } from "../../table/tableIndex.ts"
import { type Conversion, type FailedChecks, make as makeCodec, type PartCodec } from "./partCodec.ts"

export type Plan = Whole | Elements | Entries | Pair | Fields | Nullable | Tagged | Instance

export const canBeSplit = (plan: Plan): boolean => (plan._tag === "Pair" ? plan.value : plan)._tag !== "Whole"

/** A value that is encoded and decoded in one step. */
export interface Whole {
  readonly _tag: "Whole"
  readonly codec: PartCodec
}

/** An array, set or map. Its JSON is an array of its elements. */
export interface Elements {
  readonly _tag: "Elements"
  readonly kind: Kind
  /** The codec for a batch of elements. */
  readonly codec: PartCodec
  readonly element: Plan
  /** Set if a `SortedMap` is a table. */
  readonly indexes?: ReadonlyArray<Index> | undefined
  readonly validMaps?: ValidMaps
}

/** A record. */
export interface Entries {
  readonly _tag: "Entries"
  /** The codec for a batch of entries. */
  readonly codec: PartCodec
  readonly value: Plan
}

/** A map entry. */
export interface Pair {
  readonly _tag: "Pair"
  readonly key: PartCodec
  readonly value: Plan
}

/** A struct, with its fields in schema order. */
export interface Fields {
  readonly _tag: "Fields"
  readonly ast: SchemaAST.Objects
  readonly names: ReadonlyArray<string>
  /** The codec for the struct without its large fields. */
  readonly small: PartCodec
  /** Whether `small` also receives the large fields when encoding; see `legacy/lostFields.ts`. */
  readonly isSmallUnfiltered?: boolean
  readonly large: ReadonlyMap<string, Plan>
  /** The large fields that are not optional. */
  readonly required: ReadonlyArray<string>
  /**
   * For each large field with a decoding default or an encoded `Option`, the codec of a struct with only that field.
   */
  readonly defaults: ReadonlyMap<string, PartCodec>
  /** Whether versions before 0.5.0 ignored an unknown field of this struct; see `restoreState.ts`. */
  readonly mayDropUnknown: () => boolean
}

/** A large value that may be null or undefined, or whose decoding default replaces these. */
export interface Nullable {
  readonly _tag: "Nullable"
  readonly nullish: PartCodec
  /** Set if the value is in a `Some`, and `nullish` converts `None`. */
  readonly isOption?: boolean
  readonly value: Plan
}

/** A tagged union or an `Option`. */
export interface Tagged {
  readonly _tag: "Tagged"
  /** The field that holds the tag. */
  readonly name: string
  readonly variants: ReadonlyMap<unknown, Plan>
  /** The codec for any other value. */
  readonly other: PartCodec
}

/** An instance, whose JSON is that of a struct. */
export interface Instance {
  readonly _tag: "Instance"
  /** Converts between the instance and the struct. */
  readonly codec: Codec
  readonly struct: Fields
}

interface Context {
  readonly conversion: Conversion
  readonly failed?: FailedChecks | undefined
  /**
   * A wrapper is a class, an `Option`, a tagged union or a decoding default. The legacy rule keeps wrappers `whole`,
   * because its states are not normalized, and so their parts might be encoded differently.
   */
  readonly wrappers: "whole" | "split" | "inside"
}

const contextOf = (conversion: Conversion): Context => ({
  conversion,
  wrappers: conversion === "unchecked" ? "whole" : "split"
})

const codecOf = (ast: SchemaAST.AST, { conversion, failed }: Context): PartCodec => makeCodec(ast, conversion, failed)

/** Creates the chunk plan for a schema. */
export const make = (ast: SchemaAST.AST, conversion: Conversion = "unchecked"): Plan =>
  planOf(ast, contextOf(conversion))

const planOf = (ast: SchemaAST.AST, context: Context): Plan =>
  makeContainer(ast, context) ?? makeWrapper(ast, context) ?? { _tag: "Whole", codec: codecOf(ast, context) }

const makeContainer = (ast: SchemaAST.AST, context: Context): Plan | undefined => {
  if (ast.encoding !== undefined) return undefined
  if (ast._tag === "Union") return makeNullable(ast, context)
  if (ast._tag === "Objects") return isRecord(ast) ? makeEntries(ast, context) : makeFields(ast, context)
  return makeElements(ast, context)
}

const makeWrapper = (ast: SchemaAST.AST, { conversion, failed, wrappers }: Context): Plan | undefined => {
  if (wrappers === "whole" || !canGrow(ast)) return undefined
  // Which fields a tolerant codec drops depends on the values that it converts together.
  if (conversion === "tolerant" && isAmbiguous(ast)) return undefined
  const context: Context = { conversion, failed, wrappers: "inside" }
  const shape = shapeOf(ast)
  switch (shape._tag) {
    case "Class":
      return makeInstance(shape.struct, classCodecOf(ast), context)
    case "Option": {
      const some = makeInstance(
        Schema.TaggedStruct("Some", { value: Schema.make(shape.value) }).ast,
        someCodec,
        context
      )
      return some && { _tag: "Tagged", name: "_tag", variants: new Map([["Some", some]]), other: codecOf(ast, context) }
    }
    case "Union":
      return makeTagged(ast, shape.members, context)
    case "Record":
      // Its keys have checks. Unlike the legacy rule, the codec retains a key that fails them.
      return { _tag: "Entries", codec: codecOf(ast, context), value: planOf(shape.value, context) }
    default: {
      const some = presentSomeOf(ast)
      const present = some ?? presentOf(ast)
      const value = present && planOf(present, context)
      if (value === undefined || !canBeSplit(value)) return undefined
      return { _tag: "Nullable", nullish: codecOf(ast, context), value, isOption: some !== undefined }
    }
  }
}

const someCodec: Codec = { encode: (some) => some, decode: (fields) => Option.some(Object(fields).value) }

const makeInstance = (ast: SchemaAST.Objects, codec: Codec | undefined, context: Context): Plan | undefined => {
  const struct = ast.encoding === undefined ? makeFields(ast, context) : undefined
  return struct && codec && { _tag: "Instance", codec, struct }
}

const makeTagged = (ast: SchemaAST.AST, members: ReadonlyArray<SchemaAST.AST>, context: Context): Plan | undefined => {
  const structs = members.map((member) => member._tag === "Objects" ? member : structOf(member))
  const tag = tagOf(structs, false)
  if (typeof tag?.name !== "string" || tag.tags.some((each) => typeof each === "bigint")) return undefined
  const fields = structs.flatMap((struct) => struct?.propertySignatures ?? [])
  if (fields.some(({ name, type }) => name === tag.name && isEncodedLiteral(type))) return undefined
  const variants = new Map(members.map((member, index) => [tag.tags[index], planOf(member, context)]))
  if (![...variants.values()].some(canBeSplit)) return undefined
  return { _tag: "Tagged", name: tag.name, variants, other: codecOf(ast, context) }
}

const makeElements = (ast: SchemaAST.AST, context: Context): Plan | undefined => {
  const kind = kindOf(ast)
  if (kind === undefined) return undefined
  const [first, second] = ast._tag === "Arrays" ? ast.rest : ast._tag === "Declaration" ? ast.typeParameters : []
  if (first === undefined) return undefined
  if (second === undefined) {
    return { _tag: "Elements", kind, codec: codecOf(arrayOf(first), context), element: planOf(first, context) }
  }
  const pair = new SchemaAST.Arrays(false, [first, second], [])
  const element: Pair = { _tag: "Pair", key: codecOf(first, context), value: planOf(second, context) }
  return {
    _tag: "Elements",
    kind,
    codec: codecOf(arrayOf(pair), context),
    element,
    indexes: indexesOf(ast),
    validMaps: new ValidMaps(first, second)
  }
}

const arrayOf = (element: SchemaAST.AST) => new SchemaAST.Arrays(false, [], [element])

const isRecord = ({ indexSignatures, propertySignatures }: SchemaAST.Objects): boolean =>
  propertySignatures.length === 0 && indexSignatures.length === 1

const makeEntries = (ast: SchemaAST.Objects, context: Context): Plan | undefined => {
  const [signature] = ast.indexSignatures
  // Other key schemas have an encoding or checks; see `makeWrapper` for the latter.
  if (signature === undefined || signature.parameter !== Schema.String.ast) return undefined
  return { _tag: "Entries", codec: codecOf(ast, context), value: planOf(signature.type, context) }
}

const makeFields = (ast: SchemaAST.Objects, context: Context): Fields | undefined => {
  const { indexSignatures, propertySignatures } = ast
  if (indexSignatures.length > 0) return undefined
  const names: Array<string> = []
  const large = new Map<string, Plan>()
  for (const { name, type } of propertySignatures) {
    if (typeof name !== "string") return undefined
    names.push(name)
    const plan = planOf(type, context)
    if (plan._tag !== "Whole") large.set(name, plan)
  }
  if (large.size === 0) return undefined
  const small = new SchemaAST.Objects(propertySignatures.filter(({ name }) => !large.has(String(name))), [])
  const required = propertySignatures.filter(({ name, type }) => large.has(String(name)) && !SchemaAST.isOptional(type))
  const defaulted = propertySignatures.filter(({ name, type }) =>
    large.has(String(name)) && (isEncodedOption(type) || withoutDefault(type))
  )
  return {
    _tag: "Fields",
    ast,
    names,
    small: codecOf(small, context),
    large,
    required: required.map(({ name }) => String(name)),
    defaults: new Map(
      defaulted.map((field) => [String(field.name), codecOf(new SchemaAST.Objects([field], []), context)])
    ),
    mayDropUnknown: () =>
      context.wrappers !== "inside" && makeFields(ast, contextOf("unchecked"))?.large.size === names.length
  }
}

/** `NullOr`, `UndefinedOr` or `optional` of a large value. */
const makeNullable = (ast: SchemaAST.Union, context: Context): Plan | undefined => {
  const isNullish = ({ _tag }: SchemaAST.AST) => _tag === "Null" || _tag === "Undefined"
  const [value, ...others] = ast.types.filter((type) => !isNullish(type))
  if (value === undefined || others.length > 0) return undefined
  // A null in the JSON may then be a `None`.
  if (isEncodedOption(value)) return undefined
  const plan = planOf(value, context)
  const nullish = new SchemaAST.Union(ast.types.filter(isNullish))
  return plan._tag === "Whole"
    ? undefined
    : { _tag: "Nullable", nullish: codecOf(nullish, context), value: plan }
}

/** Creates the plan for each conversion on first use. */
export const cached = (ast: SchemaAST.AST, failed?: FailedChecks): (conversion: Conversion) => Plan => {
  const plans: Partial<Record<Conversion, Plan>> = {}
  return (requested) =>
    plans[requested] ??= planOf(ast, {
      ...contextOf(requested),
      failed,
      conversion: isAmbiguous(ast) ? requested : "unchecked"
    })
}
