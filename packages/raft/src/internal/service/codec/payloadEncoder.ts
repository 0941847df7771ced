/**
 * Closes two gaps between a payload and its JSON that Effect's codecs leave.
 *
 * - `Schema.Struct({})` passes all fields through. A node could then not tell the first field that a newer version adds
 *   to a payload from a field that a caller passed by accident.
 * - A record drops the keys that fail their check, so the handler would receive less than was sent.
 */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as CompiledParsers from "./compiledParsers.ts"
import { hasCheckedKeys, some } from "./schemaAst.ts"
import { isObject } from "./shape.ts"

type Codec = Schema.Codec<unknown, unknown>

/** Returns JSON without the fields of its empty structs. Returns the same object if there are none. */
type Prune = (json: unknown) => unknown

const isEmptyStruct = (ast: SchemaAST.AST): boolean =>
  ast._tag === "Objects" && ast.propertySignatures.length + ast.indexSignatures.length === 0

const typesAt = (ast: SchemaAST.AST, name: string): ReadonlyArray<SchemaAST.AST> => {
  if (ast._tag === "Arrays") return ast.rest.length > 1 ? [] : [ast.elements[Number(name)] ?? ast.rest].flat()
  if (ast._tag !== "Objects") return []
  const declared = ast.propertySignatures.filter((field) => field.name === name)
  return (declared.length > 0 ? declared : ast.indexSignatures).map(({ type }) => type)
}

/** Expands unions and recursive schemas into the types that an object can have. */
const objectTypesOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> => {
  if (ast._tag === "Union") return ast.types.flatMap(objectTypesOf)
  if (ast._tag === "Suspend") return objectTypesOf(ast.thunk())
  return ["Objects", "Arrays", "Declaration", "Any", "Unknown", "ObjectKeyword"].includes(ast._tag) ? [ast] : []
}

/** `candidates` are the types that the JSON can have. It is an empty struct only if all of them are. */
const prune = (candidates: ReadonlyArray<SchemaAST.AST>, json: unknown): unknown => {
  const types = isObject(json) ? candidates.flatMap(objectTypesOf) : []
  if (types.length === 0 || types.some(({ _tag }) => _tag !== "Objects" && _tag !== "Arrays")) return json
  const entries = Object.entries(Object(json))
  if (types.every(isEmptyStruct)) return entries.length === 0 ? json : {}
  const pruned = entries.map(([name, field]) =>
    [name, prune(types.flatMap((type) => typesAt(type, name)), field)] as const
  )
  if (pruned.every(([, field], index) => Object.is(field, entries[index]?.[1]))) return json
  return Array.isArray(json) ? pruned.map(([, field]) => field) : Object.fromEntries(pruned)
}

/** Returns undefined if the payload has no empty struct. */
export const prunerOf = (payload: Codec): Prune | undefined => {
  const types = [SchemaAST.toEncoded(Schema.toCodecJson(payload).ast)]
  return types.some((ast) => some(ast, isEmptyStruct)) ? (json) => prune(types, json) : undefined
}

/** Creates the encoder for a payload. It throws if the payload does not match the schema. */
export const make = (payload: Codec): (value: unknown) => unknown => {
  const encode = CompiledParsers.encoder(Schema.toCodecJson(payload))
  const pruned = prunerOf(payload) ?? ((json) => json)
  if (!hasCheckedKeys(payload.ast)) return (value) => pruned(encode(value))
  return (value) => {
    const json = encode(value)
    if (JSON.stringify(json).length < JSON.stringify(encode(value, { disableChecks: true })).length) {
      encode(value, { onExcessProperty: "error" })
    }
    return pruned(json)
  }
}
