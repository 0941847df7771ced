/** Gives a fresh value to each field whose constructor default generates one, because no caller sends it twice. */
import { schemasIn } from "effect-raft/integration/JsonCodec"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Formatter from "effect/Formatter"
import * as Predicate from "effect/Predicate"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { mapFields, mapParts } from "./decodedValues.ts"

type AST = SchemaAST.AST

/** A default is generated if this many results all differ. That excludes constants and the current time. */
const draws = 8

const uuid = /[\da-f]{8}-[\da-f]{4}-([\da-f])[\da-f]{3}-[\da-f]{4}-[\da-f]{12}/g

/** Runs a field's default. Returns undefined if that fails. */
const draw = ({ context }: AST, seed: number): unknown => {
  if (context?.constructorDefault === undefined) return undefined
  const exit = Effect.runSyncExit(Random.withSeed(context.constructorDefault, `default ${seed}`))
  return Exit.isSuccess(exit) ? exit.value : undefined
}

const isGenerated = (ast: AST): boolean =>
  ast.context?.constructorDefault !== undefined &&
  new Set(Array.from({ length: draws }, (_, seed) => Formatter.format(draw(ast, seed)))).size === draws

/** Returns a source of fresh values for one sequence. It renumbers UUIDs, so that a seed reproduces the sequence. */
export const freshValues = (): (field: AST) => unknown => {
  let count = 0
  const renumber = (_: string, version: string) => {
    const digits = (Math.imul(++count, 0x9e3779b1) >>> 0).toString(16).padStart(8, "0")
    return `${digits}-0000-${version}000-a000-0000${digits}`
  }
  return (field) =>
    mapParts(draw(field, ++count), (part) => typeof part === "string" ? part.replace(uuid, renumber) : undefined)
}

/** Replaces the generated fields of a decoded payload. */
export type MapGenerated = (payload: unknown, replace: (field: AST, value: unknown) => unknown) => unknown

/** Returns undefined if the schema has no generated field. */
export const mapperOf = (root: AST): MapGenerated | undefined => {
  const generated = new Set([...schemasIn(root)].filter(isGenerated))
  if (generated.size === 0) return undefined
  return (payload, replace) => {
    const visit = (ast: AST | undefined, value: unknown): unknown => {
      if (ast === undefined) return value
      if (generated.has(ast)) return replace(ast, value)
      if (!Predicate.isObjectKeyword(value)) return value
      switch (ast._tag) {
        case "Suspend":
          return visit(ast.thunk(), value)
        case "Union":
          return visit(ast.types.find((member) => matches(member, value)), value)
        case "Declaration":
          // The parameter of a class is the struct of its fields.
          return Predicate.isTagged(value, "Some")
            ? mapFields(value, (content) => visit(ast.typeParameters[0], content))
            : visit(ast.typeParameters[0], value)
        case "Arrays":
          return Array.isArray(value) ? value.map((each, at) => visit(ast.elements[at] ?? ast.rest[0], each)) : value
        case "Objects":
          return mapFields(value, (field, key) => visit(fieldOf(ast, key), field))
        default:
          return value
      }
    }
    return visit(root, payload)
  }
}

const matches = (ast: AST, value: unknown): boolean =>
  Schema.is(Schema.make<Schema.Codec<unknown>>(SchemaAST.toType(ast)))(value)

const fieldOf = (ast: SchemaAST.Objects, key: string): AST | undefined =>
  (ast.propertySignatures.find(({ name }) => name === key) ?? ast.indexSignatures[0])?.type
