/**
 * The shape of a schema: how its values decompose into parts, such as fields, elements and map entries.
 *
 * A value round-trips through a snapshot if each of its parts does, so normalization and hashing handle the parts
 * separately. A schema is `Opaque` if its JSON may differ from the combined JSON of its parts.
 */
import * as SchemaAST from "effect/SchemaAST"
import { schemaId } from "../../sortedMap/sortedMap.ts"
import { indexesOf } from "../../table/table.ts"
import type { Index } from "../../table/tableIndex.ts"
import { idOf, isEncodedLiteral, partsOf, some, structOf, tagOf } from "./schemaAst.ts"

type AST = SchemaAST.AST

export type Kind = "Array" | "HashMap" | "ReadonlyMap" | "SortedMap" | "HashSet" | "ReadonlySet"

export type Shape =
  | { readonly _tag: "Struct"; readonly fields: ReadonlyArray<SchemaAST.PropertySignature> }
  | { readonly _tag: "Record"; readonly key: AST; readonly value: AST }
  /** An array or tuple: `elements` come first, and any further elements are of type `rest`. */
  | { readonly _tag: "Array"; readonly elements: ReadonlyArray<AST>; readonly rest: AST | undefined }
  /** A map, or a set if it has no `value`. */
  | {
    readonly _tag: "Collection"
    readonly kind: Exclude<Kind, "Array">
    readonly key: AST
    readonly value: AST | undefined
    /** Set if a `SortedMap` is a table. */
    readonly indexes: ReadonlyArray<Index> | undefined
  }
  | { readonly _tag: "Option"; readonly value: AST }
  | { readonly _tag: "Class"; readonly struct: SchemaAST.Objects }
  /** `indexOf` returns the index of the union member that a value matches. It returns -1 for a scalar. */
  | {
    readonly _tag: "Union"
    readonly members: ReadonlyArray<AST>
    readonly indexOf: (value: unknown) => number
    /** Whether a snapshot may restore the wrong member, because a transformation changes or omits the tag. */
    readonly hasEncodedTag: boolean
    /** Like `hasEncodedTag`, for a bigint tag, whose JSON is a string. */
    readonly hasBigIntTag: boolean
  }
  | { readonly _tag: "Opaque" }

/** The shape with this tag. */
export type Of<Tag extends Shape["_tag"]> = Extract<Shape, { readonly _tag: Tag }>

const opaque: Shape = { _tag: "Opaque" }

/** Collection kinds by schema representation ID. */
const kinds: ReadonlyMap<unknown, Of<"Collection">["kind"]> = new Map([
  ["effect/schema/HashMap", "HashMap"],
  ["effect/schema/ReadonlyMap", "ReadonlyMap"],
  [schemaId, "SortedMap"],
  ["effect/schema/HashSet", "HashSet"],
  ["effect/schema/ReadonlySet", "ReadonlySet"]
])

/** Returns the collection kind of a schema, if it has one. */
export const kindOf = (ast: AST): Kind | undefined => {
  if (ast._tag !== "Arrays") return kinds.get(idOf(ast))
  // Allow leading elements of the rest type, so that `Schema.NonEmptyArray` counts as an array too.
  return ast.rest.length === 1 && ast.elements.every((element) => element === ast.rest[0]) ? "Array" : undefined
}

/** Whether the iteration order of a collection may differ between processes. */
export const isHashed = (ast: AST): boolean => kindOf(ast) === "HashMap" || kindOf(ast) === "HashSet"

/** Whether values of a type can have an unbounded number of elements. */
export const canGrow = (ast: AST): boolean =>
  ast._tag !== "Suspend" && (
    (ast._tag === "Objects" && ast.indexSignatures.length > 0) || (ast._tag === "Arrays" && ast.rest.length > 0)
    || kindOf(ast) !== undefined || partsOf(ast).some(canGrow)
  )

export const isObject = (value: unknown): value is object => typeof value === "object" && value !== null

/** Whether an object is a plain record. It may have no prototype, like the result of `Object.groupBy`. */
export const isPlain = (value: object): boolean =>
  (Object.getPrototypeOf(value) ?? Object.prototype) === Object.prototype

/** Whether Effect's codecs see a field. They read inherited fields too, except those of `Object.prototype`. */
export const hasField = (struct: object, name: string): boolean =>
  Object.hasOwn(struct, name) || (name in struct && !(name in Object.prototype))

export const shapeOf = (ast: AST): Shape => {
  const struct = structOf(ast)
  if (struct !== undefined) return { _tag: "Class", struct }
  if (ast.encoding !== undefined) return opaque
  switch (ast._tag) {
    case "Objects":
      return ofObjects(ast)
    case "Arrays":
      return ast.rest.length > 1 || ast.elements.some(SchemaAST.isOptional)
        ? opaque
        : { _tag: "Array", elements: ast.elements, rest: ast.rest[0] }
    case "Union":
      return ofUnion(ast)
    case "Declaration":
      return ofDeclaration(ast)
    default:
      return opaque
  }
}

const ofObjects = (
  { indexSignatures: [signature, ...others], propertySignatures: fields }: SchemaAST.Objects
): Shape => {
  // A struct without fields is opaque, because it accepts every value.
  if (signature === undefined) {
    return fields.length > 0 && fields.every(({ name }) => typeof name === "string")
      ? { _tag: "Struct", fields }
      : opaque
  }
  const { parameter: key, type: value } = signature
  // A record whose keys have an encoding is opaque, because two keys may encode to the same string.
  const isRecord = others.length + fields.length === 0 && key._tag === "String" && key.encoding === undefined
  return isRecord ? { _tag: "Record", key, value } : opaque
}

const ofDeclaration = (ast: SchemaAST.Declaration): Shape => {
  const [key, value] = ast.typeParameters
  if (key === undefined) return opaque
  if (idOf(ast) === "effect/schema/Option") return { _tag: "Option", value: key }
  const kind = kinds.get(idOf(ast))
  return kind === undefined ? opaque : { _tag: "Collection", kind, key, value, indexes: indexesOf(ast) }
}

const scalars = ["Null", "Undefined", "Void", "String", "Number", "Boolean", "BigInt", "Literal", "Enum"]

/**
 * A union can be split into parts in two cases: it has only one object member, or its object members are structs with a
 * discriminant. Any other union is `Opaque`. Scalar members are ignored, because their JSON never looks like an
 * object's.
 */
const ofUnion = ({ types }: SchemaAST.Union): Shape => {
  const members = types.filter(({ _tag, encoding }) => encoding !== undefined || !scalars.includes(_tag))
  const [only, ...others] = members
  if (only !== undefined && others.length === 0 && shapeOf(only) !== opaque) {
    return {
      _tag: "Union",
      members,
      indexOf: (value) => isObject(value) ? 0 : -1,
      hasEncodedTag: false,
      hasBigIntTag: false
    }
  }
  const structs = members.map((each) => each._tag === "Objects" && each.encoding === undefined ? each : structOf(each))
  const tag = tagOf(structs, false)
  if (tag === undefined) return opaque
  const indexes = new Map<unknown, number>(tag.tags.map((each, index) => [each, index]))
  const literals = structs.flatMap((struct) => struct?.propertySignatures ?? [])
    .flatMap(({ name, type }) => name === tag.name ? [type] : [])
  const isAmbiguousWith = (isEncoded: (tag: AST) => boolean) =>
    literals.some(isEncoded)
    && (!areDistinctInJson(literals) || members.some((member) => some(member, maySelectByChecks)))
  return {
    _tag: "Union",
    members,
    indexOf: (value) => indexes.get(Object(value)[tag.name]) ?? -1,
    hasEncodedTag: isAmbiguousWith(isEncodedLiteral),
    hasBigIntTag: isAmbiguousWith((each) => each._tag === "Literal" && typeof each.literal === "bigint")
  }
}

/** Whether tags are encoded as different literals, of which at most one may be absent. */
const areDistinctInJson = (tags: ReadonlyArray<AST>): boolean => {
  const encoded = tags.map((tag) => SchemaAST.toEncoded(tag))
  const literals = new Set(encoded.flatMap((each) => each._tag === "Literal" ? [String(each.literal)] : []))
  return literals.size === tags.length && encoded.filter(SchemaAST.isOptional).length <= 1
}

/**
 * Whether a union may select a different member once checks are disabled. This matters inside a value with an encoded
 * tag: if one check fails there, `partCodec.ts` disables all checks for that value.
 */
export const maySelectByChecks = (ast: AST): boolean => {
  const types = ast._tag === "Union" ? ast.types.filter(({ _tag }) => _tag !== "Null" && _tag !== "Undefined") : []
  return types.length > 1 && types.some((type) => type._tag !== "Literal" || type.encoding !== undefined)
    && tagOf(types.map((type) => type._tag === "Objects" ? type : structOf(type)), false) === undefined
}
