/** Describes the JSON of a schema in one line, like a TypeScript type. */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { idOf } from "../schema/ast/schemaAst.ts"
import { hasDefault } from "../schema/defaults/payloadDefaults.ts"

type AST = SchemaAST.AST

const maxDepth = 8
const maxLength = 2000

const dates: ReadonlyArray<unknown> = ["effect/schema/Date", "effect/schema/DateTimeUtc"]

const encodedOf = (ast: AST): AST => {
  const last = ast.encoding?.at(-1)
  return last === undefined ? ast : encodedOf(last.to)
}

/** A call may omit a field with a default. A tag has one too, but may be needed to select the member of a union. */
const markOf = (ast: AST): string =>
  SchemaAST.isOptional(encodedOf(ast)) || (hasDefault(ast) && ast._tag !== "Literal") ? "?" : ""

const describe = (ast: AST, outer: ReadonlyArray<AST>): string => {
  const json = encodedOf(ast)
  if (outer.length > maxDepth || outer.includes(json)) return "…"
  // The JSON of a number is a union with "NaN" and the infinities, which would only distract.
  if (ast._tag === "Number" && json._tag === "Union") return "number"
  const inner = (part: AST) => describe(part, [...outer, json])
  switch (json._tag) {
    case "Objects": {
      const fields = [
        ...json.propertySignatures.map(({ name, type }) => `${String(name)}${markOf(type)}: ${inner(type)}`),
        ...json.indexSignatures.map(({ type }) => `[key: string]: ${inner(type)}`)
      ]
      return fields.length === 0 ? "{}" : `{ ${fields.join(", ")} }`
    }
    case "Arrays": {
      const elements = json.elements.map((element) => inner(element) + markOf(element))
      const rest = json.rest.map((type, at) => at === 0 ? `...Array<${inner(type)}>` : inner(type))
      const all = [...elements, ...rest].join(", ")
      return elements.length === 0 && rest.length === 1 ? all.slice("...".length) : `[${all}]`
    }
    case "Union":
      return [...new Set(json.types.map(inner))].join(" | ")
    case "Suspend":
      return inner(json.thunk())
    case "Literal":
      return JSON.stringify(json.literal)
    case "Enum":
      return json.enums.map(([, value]) => JSON.stringify(value)).join(" | ")
    case "String":
    case "TemplateLiteral":
      return dates.includes(idOf(ast)) ? "ISO date" : "string"
    case "Declaration":
      return "JSON"
    default:
      return json._tag.toLowerCase()
  }
}

export const shapeOf = (ast: AST): string => {
  if (ast._tag === "Void") return "void"
  const shape = describe(Schema.toCodecJson(Schema.make<Schema.Codec<unknown, unknown>>(ast)).ast, [])
  return shape.length > maxLength ? `${shape.slice(0, maxLength)}…` : shape
}
