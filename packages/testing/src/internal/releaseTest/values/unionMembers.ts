/** Determines which members of a schema's unions a JSON value can belong to, by its literals and required fields. */
import { schemasIn } from "effect-raft/integration/JsonCodec"
import * as Predicate from "effect/Predicate"
import * as SchemaAST from "effect/SchemaAST"

/** Whether the value has the literals and required fields of an encoded schema. Ignores all other constraints. */
const mayMatch = (ast: SchemaAST.AST, json: unknown): boolean => {
  if (json === undefined) return SchemaAST.isOptional(ast)
  switch (ast._tag) {
    case "Literal":
      return json === (typeof ast.literal === "bigint" ? `${ast.literal}` : ast.literal)
    case "Enum":
      return ast.enums.some(([, value]) => value === json)
    case "Union":
      return ast.types.some((member) => mayMatch(member, json))
    case "Suspend":
      return mayMatch(ast.thunk(), json)
    case "Arrays":
      return Array.isArray(json) && ast.elements.every((element, index) => mayMatch(element, json[index]))
    case "Objects":
      return Predicate.isObject(json) && ast.propertySignatures.every(({ name, type }) => mayMatch(type, json[name]))
    default:
      return true
  }
}

/** Returns a function that gives the same key to values that match the same union members. */
export const memberKeyOf = (root: SchemaAST.AST): (json: unknown) => string => {
  const members = [...schemasIn(root)].flatMap((ast) => ast._tag === "Union" ? ast.types : [])
    .map((member) => SchemaAST.toEncoded(member))
  return (json) => members.flatMap((member, index) => mayMatch(member, json) ? [index] : []).join()
}
