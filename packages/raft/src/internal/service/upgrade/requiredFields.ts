/**
 * Lists the fields of a payload schema at any depth and whether each is required. Also tests whether a payload omits a
 * required field.
 *
 * If a new version removes a required field or makes it optional, the old version cannot decode a payload that omits
 * the field.
 */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { fieldOf } from "../../schema/ast/schemaAst.ts"
import { isObject } from "../../schema/ast/shape.ts"
import { unlimited } from "./boundedFields.ts"

/**
 * One segment of a field's path: a field name, a tuple index, or `null` for all elements of an array or record. A pair
 * such as `["_tag", "Circle"]` selects one member of a union.
 */
const Step = Schema.Union([
  Schema.String,
  Schema.Natural,
  Schema.Null,
  Schema.Tuple([Schema.String, Schema.Union([Schema.String, Schema.Finite, Schema.Boolean])])
])
type Step = typeof Step.Type

/**
 * The path to a required field. A null value counts as omitted, because `Schema.optional` encodes `undefined` as null.
 * If the field accepts null, the path ends with `false`.
 */
export const Requirement = Schema.Array(Schema.Union([Step, Schema.Literal(false)]))
export type Requirement = typeof Requirement.Type

const membersOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> =>
  ast._tag === "Union" ? ast.types.flatMap(membersOf) : [ast]

const scalars = ["String", "Number", "Boolean", "Literal", "Enum", "TemplateLiteral"]

const rejectsNull = (ast: SchemaAST.AST): boolean =>
  membersOf(ast).every(({ _tag }) => scalars.includes(_tag) || _tag === "Objects" || _tag === "Arrays")

/** The value of a required literal field. */
const literalOf = (ast: SchemaAST.AST, field: PropertyKey): string | number | boolean | undefined => {
  const type = ast._tag === "Objects" ? fieldOf(ast, field) : undefined
  if (type?._tag !== "Literal" || SchemaAST.isOptional(type)) return undefined
  return typeof type.literal === "bigint" ? undefined : type.literal
}

/** The step that selects `member` among the object types of a union, if it has a discriminant. */
const selectorOf = (member: SchemaAST.AST, all: ReadonlyArray<SchemaAST.AST>): Step | undefined => {
  for (const { name } of member._tag === "Objects" ? member.propertySignatures : []) {
    const value = literalOf(member, name)
    const isUnique = all.every((other) => other === member || (literalOf(other, name) ?? value) !== value)
    if (value !== undefined && isUnique) return [String(name), value]
  }
  return undefined
}

export type Steps = ReadonlyArray<Step>

/** A `nullable` field is required, and accepts null. */
export type Presence = "optional" | "nullable" | "required"

/** A field, or a struct if it has no `presence`. */
export interface Field {
  readonly steps: Steps
  readonly presence?: Presence
}

const asOptional = (field: Field): Field => field.presence === undefined ? field : { ...field, presence: "optional" }

/**
 * Lists the structs and fields of a JSON schema. In a union without a discriminant, every field is optional. Skips
 * declarations, and expands a recursive schema only once.
 */
export const fieldsOf = (
  ast: SchemaAST.AST,
  ancestors: ReadonlyArray<SchemaAST.AST> = [],
  limit = unlimited
): ReadonlyArray<Field> => {
  if (ancestors.includes(ast)) return []
  const inner = (type: SchemaAST.AST) => fieldsOf(type, [...ancestors, ast], limit)
  const below = (step: Step, type: SchemaAST.AST) => {
    const next = limit()
    const fields = next === undefined ? [] : fieldsOf(type, [...ancestors, ast], next)
    return fields.map((field) => ({ ...field, steps: [step, ...field.steps] }))
  }
  switch (ast._tag) {
    case "Objects": {
      const [only, ...others] = ast.indexSignatures
      if (ast.propertySignatures.length === 0 && only !== undefined) {
        return others.length > 0 ? [] : below(null, only.type)
      }
      const named = ast.propertySignatures.flatMap(({ name, type }): ReadonlyArray<Field> => {
        if (typeof name !== "string") return []
        const presence = SchemaAST.isOptional(type) ? "optional" : rejectsNull(type) ? "required" : "nullable"
        return [{ steps: [name], presence }, ...below(name, type)]
      })
      return [{ steps: [] }, ...named]
    }
    case "Arrays":
      return ast.elements.length === 0 && ast.rest.length === 1
        ? ast.rest.flatMap((type) => below(null, type))
        : ast.elements.flatMap((type, index) => below(index, type))
    case "Union": {
      const objects = membersOf(ast).filter(({ _tag }) => !scalars.includes(_tag) && _tag !== "Null")
      return objects.length === 1 ? objects.flatMap(inner) : objects.flatMap((member) => {
        const selector = selectorOf(member, objects)
        return selector === undefined ? inner(member).map(asOptional) : below(selector, member)
      })
    }
    case "Suspend":
      return inner(ast.thunk())
    default:
      return []
  }
}

export const requirementOf = (steps: Steps, presence: Exclude<Presence, "optional">): Requirement =>
  presence === "nullable" ? [...steps, false] : steps

export const requirementsOf = (fields: ReadonlyArray<Field>): ReadonlyArray<Requirement> =>
  fields.flatMap(({ presence = "optional", steps }) => presence === "optional" ? [] : [requirementOf(steps, presence)])

export const nameOf = (requirement: Requirement): string =>
  requirement.flatMap((step) => step === null ? ["*"] : step === false || isObject(step) ? [] : [step]).join(".")

/** Whether the JSON of a payload has an object that lacks the required field. */
export const omits = (json: unknown, [step, ...rest]: Requirement): boolean => {
  if (step === undefined || step === false || !isObject(json)) return false
  if (step === null) return Object.values(json).some((element) => omits(element, rest))
  if (typeof step === "object") return Reflect.get(json, step[0]) === step[1] && omits(json, rest)
  const value: unknown = Object.hasOwn(json, step) ? Reflect.get(json, step) : undefined
  if (rest.length === 0) return value === undefined || value === null
  return rest[0] === false ? value === undefined : omits(value, rest)
}

/** Whether the JSON of a payload has a value at the end of the steps. */
export const contains = (json: unknown, [step, ...rest]: Steps): boolean => {
  if (step === undefined) return true
  if (!isObject(json)) return false
  if (step === null) return Object.values(json).some((element) => contains(element, rest))
  if (typeof step === "object") return Reflect.get(json, step[0]) === step[1] && contains(json, rest)
  return Object.hasOwn(json, step) && contains(Reflect.get(json, step), rest)
}
