/** Static analysis of schema ASTs. */
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import type { Assumption } from "../../../shared/Assumptions.ts"
import { schemaId } from "../../sortedMap/sortedMap.ts"

/** Returns the child schemas: fields, elements, union members, and the target of `Schema.suspend`. */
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

/** Returns the schema of a declared field. */
export const fieldOf = ({ propertySignatures }: SchemaAST.Objects, name: PropertyKey): SchemaAST.AST | undefined =>
  propertySignatures.find((field) => field.name === name)?.type

/** Whether the JSON may lack this field or tuple element. */
export const mayBeOmitted = (ast: SchemaAST.AST): boolean => SchemaAST.isOptional(SchemaAST.toEncoded(ast))

/** Flattens unions and recursive schemas. */
export const membersOf = (ast: SchemaAST.AST, seen = new Set<SchemaAST.AST>()): ReadonlyArray<SchemaAST.AST> => {
  if (ast._tag !== "Union" && ast._tag !== "Suspend") return [ast]
  return seen.has(ast) ? [] : partsOf(ast).flatMap((part) => membersOf(part, seen.add(ast)))
}

/** Whether a predicate holds for a schema or any descendant. Handles recursive schemas. */
export const some = (
  ast: SchemaAST.AST,
  test: (ast: SchemaAST.AST) => boolean,
  seen = new Set<SchemaAST.AST>()
): boolean => !seen.has(ast) && (test(ast) || partsOf(ast).some((part) => some(part, test, seen.add(ast))))

/** Like `some`, but also searches the schemas that transformations encode to. */
export const someLinked = (
  ast: SchemaAST.AST,
  test: (ast: SchemaAST.AST) => boolean,
  seen = new Set<SchemaAST.AST>()
): boolean =>
  some(
    ast,
    (each) => test(each) || each.encoding?.some(({ to }) => someLinked(to, test, seen.add(each))) === true,
    seen
  )

/** The representation ID of a collection schema; undefined for other schemas. */
export const idOf = (ast: SchemaAST.AST): unknown => {
  const representation = ast._tag === "Declaration" ? ast.annotations?.["representation"] : undefined
  return Predicate.hasProperty(representation, "id") ? representation.id : undefined
}

/** These IDs select how a value is normalized, hashed and redacted. Each sample adds to a browser's bundle. */
export const schemaIds: Assumption = {
  dependency: "effect",
  detail: "the IDs of its built-in schemas",
  check: () => {
    const part = Schema.String
    return Object.entries({
      Date: Schema.Date,
      DateTimeUtc: Schema.DateTimeUtc,
      HashMap: Schema.HashMap(part, part),
      HashSet: Schema.HashSet(part),
      Json: Schema.Json,
      Option: Schema.Option(part),
      ReadonlyMap: Schema.ReadonlyMap(part, part),
      ReadonlySet: Schema.ReadonlySet(part),
      Redacted: Schema.Redacted(part)
    }).every(([name, { ast }]) => idOf(ast) === `effect/schema/${name}`)
  }
}

const openTypes: ReadonlyArray<SchemaAST.AST["_tag"]> = ["Any", "Unknown", "ObjectKeyword", "Suspend"]

/** Whether the values of a schema consist only of primitives, arrays and plain objects without symbol keys. */
export const isPlainData = (ast: SchemaAST.AST): boolean =>
  !some(ast, (each) =>
    each._tag === "Declaration" || (each._tag !== "Suspend" && openTypes.includes(each._tag))
    || (each._tag === "Objects" && (partsOf(each).length === 0 || hasSymbolKeys(each))))

const hasSymbolKeys = ({ indexSignatures, propertySignatures }: SchemaAST.Objects): boolean =>
  propertySignatures.some(({ name }) => typeof name === "symbol")
  || indexSignatures.some(({ parameter }) => some(parameter, ({ _tag }) => _tag === "Symbol"))

/** An empty struct accepts any object, and keeps its fields. */
export const isEmptyStruct = (ast: SchemaAST.AST): boolean =>
  ast._tag === "Objects" && ast.propertySignatures.length + ast.indexSignatures.length === 0

/**
 * Whether a schema allows arbitrarily deep values. An empty struct counts as bounded although it accepts any depth.
 * Otherwise the depth limit could reject old log entries on replay.
 */
export const isUnbounded = (ast: SchemaAST.AST): boolean =>
  some(
    ast,
    // Treat a declaration without type parameters as unbounded, because it may be `Schema.Json` or a custom type.
    (each) => openTypes.includes(each._tag) || (each._tag === "Declaration" && each.typeParameters.length === 0)
  )

/**
 * Whether a schema can always decode its own output. If not, its payloads are test-decoded before they are
 * appended, because an undecodable payload would stay in the log permanently.
 *
 * `Any` and an empty struct are not trusted, because `JSON.stringify` drops undefined and functions. Neither are
 * user-defined transformations, recursive schemas, or most declarations.
 */
export const isTrusted = (ast: SchemaAST.AST): boolean =>
  !some(ast, (each) =>
    each.encoding !== undefined || openTypes.includes(each._tag) || dependsOnExactParts(each)
    || (each._tag === "Declaration" && !trustedDeclarations.has(idOf(each)))
    || isEmptyStruct(each)
    || (each._tag === "Objects" && each.indexSignatures.some(({ parameter }) => parameter.encoding !== undefined)))

/** Other declarations, such as `BigDecimal` and `TimeZone`, encode values that they cannot decode. */
const trustedDeclarations: ReadonlySet<unknown> = new Set([
  schemaId,
  ...["Date", "HashMap", "HashSet", "Json", "Option", "ReadonlyMap", "ReadonlySet", "Uint8Array"]
    .map((name) => `effect/schema/${name}`)
])

/**
 * Whether a valid value may become invalid in a round trip. For example, a check on a struct may read an undeclared
 * field, which encoding drops. Or the JSON may match two members of a `oneOf` union.
 */
const dependsOnExactParts = (ast: SchemaAST.AST): boolean =>
  (ast.checks !== undefined && partsOf(ast).length > 0) || (ast._tag === "Union" && ast.options?.mode === "oneOf")

/** Whether the type is a user-defined declaration. */
export const isUserDeclared = (ast: SchemaAST.AST): boolean => {
  const id = idOf(ast)
  return ast._tag === "Declaration" && id !== schemaId && !(typeof id === "string" && id.startsWith("effect/schema/"))
}

/** Returns the struct that instances of a `Schema.Class` are encoded as. */
export const structOf = (ast: SchemaAST.AST): SchemaAST.Objects | undefined => {
  if (ast._tag !== "Declaration" || ast.encoding?.length !== 1) return undefined
  const [struct] = ast.typeParameters
  return struct?._tag === "Objects" && struct === ast.encoding[0].to ? struct : undefined
}

/** Whether a schema is a `Schema.Class`. Effect gives only classes this annotation. */
export const isClass = (ast: SchemaAST.AST): boolean => ast.annotations?.["~constructor"] !== undefined

/** Returns the fields of a `Schema.Class`, whatever its encoding. */
export const classFieldsOf = (ast: SchemaAST.AST): SchemaAST.Objects | undefined => {
  if (ast._tag !== "Declaration" || !isClass(ast)) return structOf(ast)
  const [struct] = ast.typeParameters
  return struct?._tag === "Objects" ? struct : undefined
}

export const classSchemas: Assumption = {
  dependency: "effect",
  detail: "the schema of a Schema.Class",
  check: () => {
    // Once an application has frozen this prototype, Effect can define no further class, not even a sample.
    if (Object.isFrozen(Object.prototype)) return true
    const { ast } = Schema.Class<object>("Sample")({ field: Schema.String })
    return structOf(ast) !== undefined && isClass(ast) && !isClass(Schema.Option(Schema.String).ast)
  }
}

/** Whether a type comes from `Schema.instanceOf` or `Schema.declare`, which do not describe its fields. */
export const isCustomType = (ast: SchemaAST.AST): boolean => isUserDeclared(ast) && classFieldsOf(ast) === undefined

/** Returns the struct of a value's class, if that class is a `Schema.Class`. */
export const classStructOf = (value: object): SchemaAST.Objects | undefined => {
  const type: unknown = Object.getPrototypeOf(value)?.constructor
  return Schema.isSchema(type) ? structOf(type.ast) : undefined
}

/**
 * Whether all fields of a value are visible in its JSON. A transformation may hide fields, for example inside a JSON
 * string. Classes and `Schema.encodeKeys` hide none.
 */
export const isTransparent = (ast: SchemaAST.AST): boolean =>
  !some(ast, (each) =>
    structOf(each) === undefined &&
    (isUserDeclared(each) || (each.encoding !== undefined && canHaveFields(each) && !onlyRenamesFields(each))))

const canHaveFields = (ast: SchemaAST.AST): boolean => openTypes.includes(ast._tag) || partsOf(ast).length > 0

/** Whether a struct and its JSON have the same fields, possibly renamed. */
const onlyRenamesFields = (ast: SchemaAST.AST): boolean => {
  const json = ast.encoding?.length === 1 ? ast.encoding[0].to : undefined
  return ast._tag === "Objects" && json?._tag === "Objects"
    && json.propertySignatures.length === ast.propertySignatures.length
    && json.propertySignatures.every(({ type }, index) => {
      const own = ast.propertySignatures[index]?.type
      return own !== undefined && SchemaAST.toEncoded(own) === SchemaAST.toEncoded(type)
    })
}

/**
 * Finds a discriminant field for these objects. Returns its name and each object's literal. The field may be optional.
 */
export const tagOf = (objects: ReadonlyArray<SchemaAST.Objects | undefined>, canBeMissing = true) => {
  for (const { name } of objects[0]?.propertySignatures ?? []) {
    const tags = objects.map((each) => {
      const type = each && fieldOf(each, name)
      return type?._tag === "Literal" && (canBeMissing || !SchemaAST.isOptional(type)) ? type.literal : undefined
    })
    if (!tags.includes(undefined) && new Set(tags).size === tags.length) return { name, tags }
  }
  return undefined
}

/**
 * Whether a literal has a transformation, such as `Schema.tagDefaultOmit`, so that its JSON may differ or be absent.
 */
export const isEncodedLiteral = (ast: SchemaAST.AST): boolean => ast._tag === "Literal" && ast.encoding !== undefined

/**
 * Whether a schema's JSON has a union of objects without a discriminant. Schemas ignore undeclared fields, so in
 * `Union([{ a }, { a, b }])` every value matches the first member and would lose its `b`.
 */
export const hasOverlap = (schema: Schema.Codec<unknown, unknown>): boolean =>
  some(SchemaAST.toEncoded(Schema.toCodecJson(schema).ast), (each) => {
    if (each._tag !== "Union") return false
    const objects = each.types.map((type) => type._tag === "Suspend" ? type.thunk() : type)
      .filter((type) => type._tag === "Objects")
    return objects.length > 1 && tagOf(objects) === undefined
  })

/** Whether an undeclared field, such as a cache, can make a class instance match a different union member. */
export const isCacheSensitive = (ast: SchemaAST.AST): boolean =>
  some(ast, (each) => classFieldsOf(each) !== undefined) && hasOverlap(Schema.make<Schema.Codec<unknown, unknown>>(ast))

/** Whether a schema has a record whose keys have a check. Effect's codecs drop the keys that fail the check. */
export const hasCheckedKeys = (ast: SchemaAST.AST): boolean =>
  some(ast, (each) =>
    each._tag === "Objects"
    && each.indexSignatures.some(({ parameter }) => some(parameter, ({ checks }) => checks !== undefined)))

const hasCheckedPart = (key: SchemaAST.AST): boolean =>
  some(key, (each) =>
    each._tag === "TemplateLiteral"
    && each.parts.some((part) => hasCheckedPart(part) || some(part, ({ checks }) => checks !== undefined)))

/** Whether a schema is a record, or a struct with an index signature, whose keys may be numbers. */
export const isNumericRecord = (ast: SchemaAST.AST): boolean =>
  ast._tag === "Objects" &&
  ast.indexSignatures.some(({ parameter }) => membersOf(parameter).some(({ _tag }) => _tag === "Number"))

export const hasNumericKeys = (ast: SchemaAST.AST): boolean => some(ast, isNumericRecord)

/** Like `hasCheckedKeys`, for checks on the parts of a template literal. */
export const hasCheckedKeyParts = (ast: SchemaAST.AST): boolean =>
  some(
    ast,
    (each) => each._tag === "Objects" && each.indexSignatures.some(({ parameter }) => hasCheckedPart(parameter))
  )
