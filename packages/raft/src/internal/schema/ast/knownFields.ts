/** Fast test that a value has no fields unknown to its schema. */
import * as SchemaAST from "effect/SchemaAST"
import { isExhaustion } from "../../primitives/resourceErrors.ts"
import { idOf } from "./schemaAst.ts"

/** Conservative: also returns `false` if the result cannot be determined. */
export type Test = (json: unknown) => boolean

const isObject = (json: unknown): json is Readonly<Record<string, unknown>> => typeof json === "object" && json !== null

/** A primitive, which has no fields. */
const isPrimitive: Test = (json) => !isObject(json)

const always: Test = () => true
const never: Test = () => false

/** Creates the test for a JSON schema, or for a schema whose values are already JSON. */
export const make = (ast: SchemaAST.AST): Test => {
  switch (ast._tag) {
    case "String":
    case "Number":
    case "Boolean":
    case "Null":
    case "Undefined":
    case "Literal":
    case "Enum":
    case "TemplateLiteral":
      return isPrimitive
    case "Any":
      return always
    case "Declaration":
      return idOf(ast) === "effect/schema/Json" ? always : never
    case "Objects":
      return ast.indexSignatures.length === 0 ? ofStruct(ast) : ofRecord(ast)
    case "Arrays":
      return ofArray(ast)
    case "Union":
      return ofUnion(ast)
    case "Suspend":
      return ofSuspend(ast)
    default:
      return never
  }
}

/** Cached tests for recursive schemas, keyed by the resolved AST. */
const recursive = new WeakMap<SchemaAST.AST, Test>()

const ofSuspend = ({ thunk }: SchemaAST.Suspend): Test => (json) => {
  const ast = thunk()
  const test = recursive.get(ast) ?? make(ast)
  recursive.set(ast, test)
  try {
    return test(json)
  } catch (error) {
    // Return false after a stack overflow, so that the caller falls back to its slower, stack-safe test.
    if (isExhaustion(error)) return false
    throw error
  }
}

const ofStruct = ({ propertySignatures }: SchemaAST.Objects): Test => {
  const fields = new Map<PropertyKey, Test>(propertySignatures.map(({ name, type }) => [name, make(type)]))
  return (json) => {
    if (!isObject(json)) return false
    // Index the object directly, because `Reflect.get` would cost more than the rest of the test.
    for (const name in json) if (fields.get(name)?.(json[name]) !== true) return false
    return true
  }
}

const ofRecord = ({ indexSignatures: [signature, ...others], propertySignatures }: SchemaAST.Objects): Test => {
  const isOpen = signature?.parameter._tag === "String" && signature.parameter.checks === undefined
  if (!isOpen || others.length + propertySignatures.length > 0) return never
  const test = make(signature.type)
  return (json) => isObject(json) && Object.values(json).every(test)
}

const ofArray = ({ elements, rest }: SchemaAST.Arrays): Test => {
  const [first, ...others] = rest.map(make)
  if (others.length > 0) return never
  const own = elements.map(make)
  return (json) => Array.isArray(json) && json.every((member, index) => (own[index] ?? first)?.(member) === true)
}

/** The schema may pick any matching member, so every candidate must declare all the fields. */
const ofUnion = ({ types }: SchemaAST.Union): Test => {
  const all = types.map((type) => ({ canTake: mayMatch(type), test: make(type) }))
  return (json) => {
    if (!isObject(json)) return true
    const possible = all.filter((each) => each.canTake(json))
    return possible.length > 0 && possible.every(({ test }) => test(json))
  }
}

/**
 * Creates a test that returns `false` only for objects that cannot match the type: a field is missing or a literal
 * differs.
 */
const mayMatch = (ast: SchemaAST.AST): (json: object) => boolean => {
  if (ast._tag === "Arrays") return Array.isArray
  if (ast._tag !== "Objects") return ["Any", "Declaration", "Suspend", "Union"].includes(ast._tag) ? always : never
  const required = ast.propertySignatures.filter(({ type }) => !SchemaAST.isOptional(type))
  return (json) =>
    !Array.isArray(json) &&
    required.every(({ name, type }) =>
      Object.hasOwn(json, name) && (type._tag !== "Literal" || Reflect.get(json, name) === type.literal)
    )
}
