/** Tells when the parts of a struct or a union can be encoded apart from it. */
import type * as SchemaAST from "effect/SchemaAST"
import { structOf, tagOf } from "../../ast/schemaAst.ts"
import { alternativesOf } from "../ordinary/converter.ts"

type AST = SchemaAST.AST

const scalars: ReadonlySet<AST["_tag"]> = new Set(
  ["String", "Number", "Boolean", "BigInt", "Literal", "TemplateLiteral", "Enum", "Null", "Undefined", "Never"] as const
)

/** Whether a schema accepts only primitives. */
export const isScalar = (ast: AST): boolean => scalars.has(ast._tag)

/** Includes the checks that a schema runs on the result of encoding its parts. */
export const checksOf = (ast: AST): ReadonlyArray<SchemaAST.Check<unknown>> => [
  ...ast.checks ?? [],
  ...("encodingChecks" in ast ? ast.encodingChecks : undefined) ?? []
]

export const hasOwnChecks = (ast: AST): boolean => checksOf(ast).length > 0

/**
 * Whether the JSON of a struct is its declared fields, in their order. JSON lists integer keys first, and `toJSON` and
 * the names of `Object.prototype` have rules of their own.
 */
export const hasOrdinaryNames = ({ indexSignatures, propertySignatures }: SchemaAST.Objects): boolean =>
  indexSignatures.length === 0 &&
  propertySignatures.every(({ name }) =>
    typeof name === "string" && !/^\d+$/.test(name) && !(name in Object.prototype) && name !== "toJSON"
  )

/**
 * Returns a function that selects the `partOf` an object's member. Returns undefined if several members may accept the
 * same object.
 */
export const selectorOf = <A>(
  union: SchemaAST.Union,
  partOf: (member: AST) => A
): ((value: object) => A | undefined) | undefined => {
  const members = alternativesOf(union).filter((member) => !isScalar(member))
  if (members.includes(union)) return undefined
  const parts = members.map(partOf)
  if (parts.length <= 1) return () => parts[0]
  const tag = tagOf(members.map((member) => member._tag === "Objects" ? member : structOf(member)), false)
  if (tag === undefined) return undefined
  const byTag = new Map<unknown, A | undefined>(tag.tags.map((each, at) => [each, parts[at]]))
  return (value) => byTag.get(Reflect.get(value, tag.name))
}
