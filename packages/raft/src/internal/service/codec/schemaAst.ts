/** What can be told of the values of a schema from the schema alone. */
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { schemaId } from "../../sortedMap/sortedMap.ts"

/** Returns the schemas of the parts: fields, members, types of a union, and what is behind `Schema.suspend`. */
export const partsOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> => {
  switch (ast._tag) {
    case "Objects":
      return [...ast.propertySignatures, ...ast.indexSignatures].map(({ type }) => type)
    case "Arrays":
      return [...ast.elements, ...ast.rest]
    case "Union":
      return ast.types
    case "Declaration":
      return ast.typeParameters
    case "Suspend":
      return [ast.thunk()]
    default:
      return []
  }
}

/** Whether a test holds for a schema or one of its parts. A schema may contain itself. */
export const some = (
  ast: SchemaAST.AST,
  test: (ast: SchemaAST.AST) => boolean,
  seen = new Set<SchemaAST.AST>()
): boolean => !seen.has(ast) && (test(ast) || partsOf(ast).some((part) => some(part, test, seen.add(ast))))

/** The name that the schema of a collection has; undefined for others. */
export const idOf = (ast: SchemaAST.AST): unknown => {
  const representation = ast._tag === "Declaration" ? ast.annotations?.["representation"] : undefined
  return Predicate.hasProperty(representation, "id") ? representation.id : undefined
}

const anything: ReadonlyArray<SchemaAST.AST["_tag"]> = ["Any", "Unknown", "ObjectKeyword", "Suspend"]

/** Whether a schema leaves open how deeply its values are nested. */
export const isUnbounded = (ast: SchemaAST.AST): boolean =>
  some(
    ast,
    // The declaration of `Schema.Json` has no parameters, and neither have those that users declare.
    (each) => anything.includes(each._tag) || (each._tag === "Declaration" && each.typeParameters.length === 0)
  )

/**
 * Whether a schema can always read what it has written. Payloads of all others are read once before they are written to
 * the log: a payload that no node can read would be there for good.
 *
 * `Any` is not trusted, because `JSON.stringify` leaves out undefined and functions. Nor are transformations and
 * declarations of users, or recursive schemas.
 */
export const isTrusted = (ast: SchemaAST.AST): boolean =>
  !some(ast, (each) =>
    each.encoding !== undefined || anything.includes(each._tag) || isForeign(each)
    || (each._tag === "Objects" && each.indexSignatures.some(({ parameter }) => parameter.encoding !== undefined)))

/** Whether users have declared the type themselves. */
const isForeign = (ast: SchemaAST.AST): boolean => {
  const id = idOf(ast)
  return ast._tag === "Declaration" && id !== schemaId && !(typeof id === "string" && id.startsWith("effect/schema/"))
}

/** Returns the struct that the instances of a `Schema.Class` are written as. */
export const structOf = (ast: SchemaAST.AST): SchemaAST.Objects | undefined => {
  if (ast._tag !== "Declaration" || ast.encoding?.length !== 1) return undefined
  const [struct] = ast.typeParameters
  return struct?._tag === "Objects" && struct === ast.encoding[0].to ? struct : undefined
}

/**
 * Whether the JSON of a value shows all its fields. Behind a transformation there may be more, as in a text with JSON.
 * A class and `Schema.encodeKeys` hide none.
 */
export const isTransparent = (ast: SchemaAST.AST): boolean =>
  !some(ast, (each) =>
    structOf(each) === undefined &&
    (isForeign(each) || (each.encoding !== undefined && canHaveFields(each) && !hasOtherNames(each))))

const canHaveFields = (ast: SchemaAST.AST): boolean => anything.includes(ast._tag) || partsOf(ast).length > 0

/** Whether a struct and its JSON have the same fields, under whatever names. */
const hasOtherNames = (ast: SchemaAST.AST): boolean => {
  const json = ast.encoding?.length === 1 ? ast.encoding[0].to : undefined
  return ast._tag === "Objects" && json?._tag === "Objects"
    && json.propertySignatures.length === ast.propertySignatures.length
    && json.propertySignatures.every(({ type }, place) => {
      const own = ast.propertySignatures[place]?.type
      return own !== undefined && SchemaAST.toEncoded(own) === SchemaAST.toEncoded(type)
    })
}

/** Finds the field by whose literal all of these objects differ, with the literal of each. It may be optional. */
export const tagOf = (objects: ReadonlyArray<SchemaAST.Objects | undefined>, canBeMissing = true) => {
  for (const { name } of objects[0]?.propertySignatures ?? []) {
    const tags = objects.map((each) => {
      const type = each?.propertySignatures.find((field) => field.name === name)?.type
      return type?._tag === "Literal" && (canBeMissing || !SchemaAST.isOptional(type)) ? type.literal : undefined
    })
    if (!tags.includes(undefined) && new Set(tags).size === tags.length) return { name, tags }
  }
  return undefined
}

/**
 * Whether the JSON of a schema has a union of objects that no field tells apart. Schemas pass over fields that they do
 * not have. So in `Union([{ a }, { a, b }])` every value fits the first member, and would lose its `b`.
 */
export const hasOverlap = (schema: Schema.Codec<unknown, unknown>): boolean =>
  some(SchemaAST.toEncoded(Schema.toCodecJson(schema).ast), (each) => {
    if (each._tag !== "Union") return false
    const objects = each.types.map((type) => type._tag === "Suspend" ? type.thunk() : type)
      .filter((type) => type._tag === "Objects")
    return objects.length > 1 && tagOf(objects) === undefined
  })
