/**
 * Schema fingerprints. Members compare their states only if their fingerprints match, because another version of the
 * service may encode an equal state differently.
 */
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { originalNamesOf, originalPartsOf } from "./additions.ts"
import { idOf, isUserDeclared, structOf } from "./schemaAst.ts"

type Codec = Schema.Codec<unknown, unknown>

/**
 * Limits `jsonOf`, which follows every path through a schema. Mutually recursive schemas have factorially many paths.
 */
const maxVisits = 100_000

/**
 * Fingerprints a schema's JSON shape and collection types. The collection type matters because it determines the order
 * of the elements in the JSON.
 */
export const fingerprint = (schema: Codec): string => {
  const budget = { visits: maxVisits }
  const json = jsonOf(jsonAstOf(schema), [], budget)
  return [
    budget.visits < 0 ? outlineOf(schema.ast) : json,
    typesOf(schema.ast, new Set()).join(),
    ...transformedIn(schema.ast).map(outlineOf)
  ].join(" ")
}

const jsonAstOf = (schema: Codec): SchemaAST.AST => Schema.toEncoded(Schema.toCodecJson(schema)).ast

/**
 * Whether two schemas store the same JSON, and their values differ at most in the names of fields, as after
 * `Schema.encodeKeys`. The JSON alone does not tell, because a transformation may hide a new field in a string.
 */
export const differOnlyInNames = (one: Codec, other: Codec): boolean => {
  const budget = { visits: 4 * maxVisits }
  const stored = (schema: Codec) => jsonOf(jsonAstOf(schema), [], budget)
  const decoded = (schema: Codec) => jsonOf(jsonAstOf(Schema.toType(schema)), [], budget, () => "")
  return stored(one) === stored(other) && decoded(one) === decoded(other) && budget.visits >= 0
}

/** Returns the schemas whose JSON may hide their structure, as `Schema.fromJsonString` does. */
const transformedIn = (ast: SchemaAST.AST, seen = new Set<SchemaAST.AST>()): ReadonlyArray<SchemaAST.AST> => {
  if (seen.has(ast)) return []
  if (structOf(ast) === undefined && (ast.encoding !== undefined || isUserDeclared(ast))) return [ast]
  return originalPartsOf(ast).flatMap((part) => transformedIn(part, seen.add(ast)))
}

/** Describes the types and field names at every stage of a schema's encoding. A repeated schema appears as a number. */
const outlineOf = (root: SchemaAST.AST): string => {
  const seen = new Map<SchemaAST.AST, number>()
  const visit = (ast: SchemaAST.AST): unknown => {
    if (seen.has(ast)) return seen.get(ast)
    seen.set(ast, seen.size)
    const names = ast._tag === "Objects" ? originalNamesOf(ast).map(String) : []
    const label = ast._tag === "Literal" ? String(ast.literal) : idOf(ast)
    return [ast._tag, label, names, originalPartsOf(ast).map(visit), ast.encoding?.map(({ to }) => visit(to))]
  }
  return JSON.stringify(visit(Schema.toCodecJson(Schema.make<Codec>(root)).ast))
}

/** `ancestors` are the enclosing schemas, used to detect recursion. */
const jsonOf = (
  ast: SchemaAST.AST,
  ancestors: ReadonlyArray<SchemaAST.AST>,
  budget: { visits: number },
  nameOf: (name: PropertyKey) => string = String
): string => {
  if (--budget.visits < 0) return ""
  if (ancestors.includes(ast)) return `^${ancestors.indexOf(ast)}`
  const all = (parts: ReadonlyArray<SchemaAST.AST>) =>
    parts.map((part) => jsonOf(part, [...ancestors, ast], budget, nameOf)).join()
  switch (ast._tag) {
    case "Objects":
      return `{${originalNamesOf(ast).map((name) => JSON.stringify(nameOf(name))).join()}:${all(originalPartsOf(ast))}}`
    case "Arrays":
      return `[${ast.elements.length}:${all(originalPartsOf(ast))}]`
    case "Union":
      return `(${all(ast.types)})`
    case "Suspend":
      return jsonOf(ast.thunk(), ancestors, budget, nameOf)
    case "Literal":
      return JSON.stringify(String(ast.literal))
    default:
      return ast._tag
  }
}

const typesOf = (ast: SchemaAST.AST, seen: Set<SchemaAST.AST>): ReadonlyArray<string> => {
  if (seen.has(ast)) return []
  seen.add(ast)
  const id = idOf(ast)
  return [...id === undefined ? [] : [String(id)], ...originalPartsOf(ast).flatMap((part) => typesOf(part, seen))]
}
