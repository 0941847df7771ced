/** Applies constructor defaults to the JSON of a payload, for a caller that does not have its schema. */
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { classFieldsOf, membersOf } from "../ast/schemaAst.ts"
import { hasDefault } from "./payloadDefaults.ts"

type Fields = ReadonlyArray<SchemaAST.PropertySignature>

/** The fields of a struct or class, under their names in JSON, which `Schema.encodeKeys` may have changed. */
const fieldsOf = (ast: SchemaAST.AST): Fields => {
  const struct = classFieldsOf(ast) ?? ast
  const encoded = SchemaAST.toEncoded(ast)
  if (struct._tag !== "Objects" || encoded._tag !== "Objects") return []
  return struct.propertySignatures.flatMap((field, index) => {
    if (encoded.propertySignatures.some(({ name }) => name === field.name)) return [field]
    const renamed = encoded.propertySignatures[index]
    return renamed?.type === SchemaAST.toEncoded(field.type) ? [{ ...field, name: renamed.name }] : []
  })
}

/** The member of a union that an object means. With several, a default tag would choose an action for the caller. */
const memberFor = (members: ReadonlyArray<SchemaAST.AST>, json: Readonly<Record<PropertyKey, unknown>>) => {
  const has = (name: PropertyKey) => Object.hasOwn(json, name)
  const hasTags = (fields: Fields) =>
    fields.every(({ name, type }) => type._tag !== "Literal" || !has(name) || type.literal === json[name])
  const hasNames = (fields: Fields) =>
    Object.keys(json).every((key) => fields.some(({ name }) => name === key))
    && fields.every(({ name, type }) => has(name) || hasDefault(type) || SchemaAST.isOptional(type))
  const sole = (all: ReadonlyArray<SchemaAST.AST>) => all.length === 1 ? all[0] : undefined
  const objects = members.filter((member) => SchemaAST.toEncoded(member)._tag === "Objects")
  const tagged = objects.filter((member) => hasTags(fieldsOf(member)))
  return sole(objects) ?? sole(tagged) ?? sole(tagged.filter((member) => hasNames(fieldsOf(member))))
}

/** Returns the JSON of an object that has only this field, with its default. */
const defaultOf = ({ name, type }: SchemaAST.PropertySignature) => {
  const struct = Schema.make<Schema.Codec<unknown, unknown>>(
    Schema.Struct({ [name]: Schema.make<Schema.Top>(type) }).ast
  )
  return struct.makeEffect({}).pipe(
    Effect.mapError((issue) => new Schema.SchemaError(issue)),
    Effect.flatMap(Schema.encodeEffect(Schema.toCodecJson(struct)))
  )
}

/** Adds the omitted fields that have a default. It validates nothing. */
export const apply: (ast: SchemaAST.AST, json: unknown) => Effect.Effect<unknown, Schema.SchemaError> = Effect
  .fnUntraced(function*(ast: SchemaAST.AST, json: unknown) {
    if (Array.isArray(json)) {
      const [array, other] = membersOf(ast).filter(SchemaAST.isArrays)
      if (array === undefined || other !== undefined || array.rest.length > 1) return json
      return yield* Effect.forEach(json, (item, index) => within(array.elements[index] ?? array.rest[0], item))
    }
    if (!Predicate.isObject(json)) return json
    const member = memberFor(membersOf(ast), json)
    if (member === undefined) return json
    const fields = fieldsOf(member)
    const rest = member._tag === "Objects" ? member.indexSignatures[0]?.type : undefined
    const given = yield* Effect.forEach(Object.entries(json), ([key, value]) => {
      const type = fields.find(({ name }) => name === key)?.type ?? rest
      return Effect.map(within(type, value), (completed) => [key, completed] as const)
    })
    const omitted = fields.filter(({ name, type }) => hasDefault(type) && !Object.hasOwn(json, name))
    return Object.assign(Object.fromEntries(given), ...yield* Effect.forEach(omitted, defaultOf))
  })

const within = (ast: SchemaAST.AST | undefined, json: unknown) =>
  ast === undefined ? Effect.succeed(json) : apply(ast, json)
