/**
 * Encodes a row without Effect's parsers, which are slow for classes and dates. It handles classes, structs and arrays
 * of ordinary (`converter.ts`) scalars and dates. Unlike a snapshot's encoder, it declines a value that fails a check.
 */
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { withoutOptionalKey } from "../../ast/decodingDefault.ts"
import { partsOf, some, structOf } from "../../ast/schemaAst.ts"
import { isObject } from "../../ast/shape.ts"
import type { Convert, Fields } from "../ordinary/converter.ts"
import * as OrdinaryJson from "../ordinary/ordinaryJson.ts"
import * as CompiledParsers from "../parsers/compiledParsers.ts"
import { checksOf, hasOrdinaryNames, hasOwnChecks } from "./schemaParts.ts"

type AST = SchemaAST.AST

const options: SchemaAST.ParseOptions = {}

const passes = (checks: ReadonlyArray<SchemaAST.Check<unknown>>, value: unknown, ast: AST): boolean => {
  for (const check of checks) {
    const isValid = check._tag === "Filter" ? !check.run(value, ast, options) : passes(check.checks, value, ast)
    if (!isValid) return false
  }
  return true
}

const ofScalar = (ast: AST): Convert | undefined => {
  const convert = OrdinaryJson.converterOf(ast)
  if (convert === undefined || !some(ast, hasOwnChecks)) return convert
  const checks = checksOf(ast)
  // Only a parser finds the member of a union whose checks apply.
  const isValid = partsOf(ast).length > 0
    ? CompiledParsers.guard(Schema.make(ast))
    : (value: unknown) => passes(checks, value, ast)
  return (value) => {
    const json = convert(value)
    return json !== undefined && isValid(value) ? json : undefined
  }
}

const ofStruct = (ast: SchemaAST.Objects): Convert | undefined => {
  if (!hasOrdinaryNames(ast)) return undefined
  const fields: Array<{ readonly name: string; readonly isOptional: boolean; readonly convert: Convert }> = []
  for (const { name, type } of ast.propertySignatures) {
    const convert = make(withoutOptionalKey(type) ?? type)
    if (convert === undefined) return undefined
    fields.push({ name: String(name), isOptional: SchemaAST.isOptional(type), convert })
  }
  return (value) => {
    if (!isObject(value) || Array.isArray(value)) return undefined
    const json: Fields = {}
    for (const { convert, isOptional, name } of fields) {
      if (isOptional && !(name in value)) continue
      const field = convert(Reflect.get(value, name))
      if (field === undefined) return undefined
      json[name] = field
    }
    return json
  }
}

const ofClass = (ast: AST, struct: SchemaAST.Objects): Convert | undefined => {
  const convert = make(struct)
  const isInstance = CompiledParsers.guard(Schema.make(ast))
  /** The last prototype that makes any object an instance. Comparing it is much cheaper than the guard. */
  let known: unknown
  return convert && ((value) => {
    const prototype = isObject(value) ? Reflect.getPrototypeOf(value) : null
    if (prototype !== known && !isInstance(Object.create(prototype))) return undefined
    known = prototype
    return convert(value)
  })
}

const ofArray = ({ elements, rest: [element, ...others] }: SchemaAST.Arrays): Convert | undefined => {
  const convert = element && elements.length + others.length === 0 ? make(element) : undefined
  return convert && ((value) => {
    const json = Array.isArray(value) ? Array.from(value, (each) => convert(each)) : undefined
    return json?.includes(undefined) ? undefined : json
  })
}

const isComposite = (ast: AST): boolean => ast._tag === "Objects" || ast._tag === "Arrays" || ast.encoding !== undefined

/** The schema must be pure (`pureSchemas.ts`). Returns undefined if a part of it has no ordinary values. */
export const make = (ast: AST): Convert | undefined => {
  if (!some(ast, isComposite)) return ofScalar(ast)
  if (hasOwnChecks(ast)) return undefined
  const struct = structOf(ast)
  if (struct !== undefined) return ofClass(ast, struct)
  if (ast.encoding !== undefined) return undefined
  return ast._tag === "Objects" ? ofStruct(ast) : ast._tag === "Arrays" ? ofArray(ast) : undefined
}
