/**
 * Recognizes the schemas whose encoder runs only code of Effect that gives the same outcome every time. An
 * application's transformation or check may read a clock, a key or a random number.
 */
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { addsOnlyBuiltIn } from "../../ast/builtInLinks.ts"
import { idOf, isClass, isEmptyStruct, someLinked, structOf } from "../../ast/schemaAst.ts"
import { presentOf, presentSomeOf } from "../lossless/presentValue.ts"
import { checksOf, isScalar } from "./schemaParts.ts"

type AST = SchemaAST.AST

const types = [
  Schema.Date,
  Schema.DateTimeUtc,
  Schema.DateTimeZoned,
  Schema.Duration,
  Schema.BigDecimal,
  Schema.Option(Schema.String)
].map(({ ast }) => ast)

const transformations: ReadonlySet<unknown> = new Set(
  [
    Schema.DateFromString,
    Schema.DateFromMillis,
    Schema.DateTimeUtcFromString,
    Schema.DateTimeUtcFromMillis,
    Schema.DurationFromMillis,
    Schema.BigDecimalFromString,
    Schema.BigIntFromString,
    Schema.NumberFromString
  ].flatMap(({ ast }) => ast.encoding?.map(({ transformation }) => transformation) ?? [])
)

const isBuiltInCheck = (check: SchemaAST.Check<unknown>): boolean => {
  if (check._tag === "FilterGroup") return check.checks.every(isBuiltInCheck)
  const representation: unknown = check.annotations?.["representation"]
  return Predicate.hasProperty(representation, "id") && String(representation.id).startsWith("effect/schema/")
}

/** An annotation can replace the JSON of a built-in type. Effect creates `toCodec` anew for each `Option`. */
const isBuiltInType = (ast: AST): boolean =>
  types.some((type) =>
    idOf(ast) === idOf(type) && ast.annotations?.["toCodecJson"] === type.annotations?.["toCodecJson"] &&
    String(ast.annotations?.["toCodec"]) === String(type.annotations?.["toCodec"])
  )

const hasPureType = (ast: AST): boolean => {
  if (ast._tag !== "Declaration") {
    return isScalar(ast) || (["Objects", "Arrays", "Union", "Suspend"].includes(ast._tag) && !isEmptyStruct(ast))
  }
  return isBuiltInType(ast) || (isClass(ast) && ast.annotations?.["toCodecJson"] === undefined)
}

const hasPureEncoding = (ast: AST): boolean => {
  const links = ast.encoding?.map(({ transformation }) => transformation) ?? []
  if (links.every((each) => transformations.has(each))) return true
  if (structOf(ast) !== undefined) {
    return links.every((each) => each._tag === "Transformation" && each.encode._tag === "Passthrough")
  }
  const present = presentOf(ast) ?? presentSomeOf(ast)
  return present !== undefined && addsOnlyBuiltIn(ast, present) && hasPureEncoding(present)
}

const isImpure = (ast: AST): boolean =>
  !hasPureType(ast) || !hasPureEncoding(ast) || !checksOf(ast).every(isBuiltInCheck)

export const isPure = (ast: AST): boolean => !someLinked(ast, isImpure)

const runsEffect = ({ transformation: each }: SchemaAST.Link): boolean =>
  !transformations.has(each) &&
  (each._tag === "Middleware" || each.encode._tag === "TransformEffect" ||
    each.encode._tag === "TransformOptionalEffect")

/** Whether the encoder runs an effect, which may wait or read the services of its fiber. */
export const hasEffects = (ast: AST): boolean => someLinked(ast, ({ encoding }) => encoding?.some(runsEffect) === true)
