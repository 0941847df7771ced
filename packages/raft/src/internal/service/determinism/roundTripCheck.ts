/**
 * Tests whether a value comes back from a snapshot as it is.
 *
 * Every new part of a state is tested, so most values must pass quickly: `isQuick` finds the schemas whose values
 * always come back. Values of all other schemas are written, read back and compared.
 */
import * as Equal from "effect/Equal"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { lineOf } from "../../primitives/defects.ts"
import * as CompiledParsers from "../codec/compiledParsers.ts"
import { isTooDeep, tooDeep } from "../codec/depthLimit.ts"
import * as KnownFields from "../codec/knownFields.ts"
import { isUnbounded, tagOf } from "../codec/schemaAst.ts"
import * as StrictJson from "../codec/strictJson.ts"
import * as UncheckedCodec from "../codec/uncheckedCodec.ts"
import { isExhaustion } from "../resourceErrors.ts"

/**
 * Returns why a value would not come back, or undefined if it does. Calls `onInvalid` if it would, but fails a check of
 * its schema, and with `unsettled` if it would come back without a part that the schema does not know.
 */
export type Test = (value: unknown, onInvalid: (why: string) => void) => string | undefined

/** See `stripUnknownFields.ts`. */
export const unsettled = "it has a field that the schema does not know"

/** `isSettled` tells quickly that a value has no field that the schema does not know. */
export const make = (ast: SchemaAST.AST, isSettled = KnownFields.make(ast)): Test => {
  const alwaysComesBack = isQuick(ast)
  const schema = Schema.make<Schema.Codec<unknown, unknown>>(ast)
  const codec = UncheckedCodec.make(schema)
  const isValid = CompiledParsers.guard(schema)
  const typed = CompiledParsers.decoder(Schema.toType(schema))
  const withoutExcess = UncheckedCodec.retryUnchecked(UncheckedCodec.closestIn(schema, typed))
  const isOpen = isUnbounded(ast)
  return (value, onInvalid) => {
    if (isOpen && isTooDeep(value)) return tooDeep
    const passes = isValid(value)
    if (alwaysComesBack && passes) {
      if (!isSettled(value)) onInvalid(unsettled)
      return undefined
    }
    try {
      if (!passes) {
        withoutExcess(value)
        onInvalid(whyInvalid(typed, value))
      }
      const back = codec.decode(JSON.parse(StrictJson.write(codec.encode(value))))
      // Fields that the schema does not have are left out on both sides.
      const change = findChange(withoutExcess(value), back, "")
      if (change === undefined && !isSettled(value) && !hasSameFields(value, back)) onInvalid(unsettled)
      return change
    } catch (error) {
      if (isExhaustion(error)) throw error
      return lineOf(error)
    }
  }
}

/** Returns the first part that would change, with its path. */
const findChange = (value: unknown, back: unknown, path: string): string | undefined => {
  if (Equal.equals(value, back)) return undefined
  if (isPlain(value) && isPlain(back)) {
    for (const name of new Set([...Object.keys(value), ...Object.keys(back)])) {
      const found = findChange(
        Reflect.get(value, name),
        Reflect.get(back, name),
        path === "" ? name : `${path}.${name}`
      )
      if (found !== undefined) return found
    }
  }
  return `${path === "" ? "" : `${path}: `}${show(value)} would come back as ${show(back)}`
}

/** Whether a value has no fields but those that have come back for it. */
const hasSameFields = (value: unknown, back: unknown): boolean => {
  if (!isPlain(value) || !isPlain(back)) return true
  const names = Object.keys(value)
  return names.length === Object.keys(back).length
    && names.every((name) => hasSameFields(Reflect.get(value, name), Reflect.get(back, name)))
}

const isPlain = (value: unknown): value is object =>
  Array.isArray(value)
  || typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype

/** Returns the fault that a parser finds in a value. */
export const whyInvalid = (parse: CompiledParsers.Parse, value: unknown): string => {
  try {
    parse(value)
    return "it fails a check"
  } catch (error) {
    return lineOf(error)
  }
}

const show = (value: unknown): string => {
  if (typeof value === "string") return "a text"
  if (typeof value !== "object" || value === null) return String(value)
  return Array.isArray(value) ? "an array" : `a value of type ${value.constructor?.name ?? "object"}`
}

/** Whether all valid values of a schema come back, so that they need not be written to be tested. */
export const isQuick = (ast: SchemaAST.AST): boolean => {
  if (ast.encoding !== undefined) return false
  switch (ast._tag) {
    case "Objects":
      return ast.indexSignatures.length === 0 && ast.propertySignatures.every(({ type }) => isQuick(type))
    case "Arrays":
      return ast.rest.length <= 1 && ast.rest.every(isQuick)
        && ast.elements.every((element) => isQuick(element) && !SchemaAST.isOptional(element))
    case "Union":
      return ast.types.every(isQuick) && isClear(ast)
    case "Literal":
      return typeof ast.literal === "string"
    default:
      return ["String", "Boolean", "Null", "Undefined", "Number"].includes(ast._tag)
  }
}

/** The members must differ in their JSON, or be JSON themselves: then each value is read as what it is. */
const isClear = ({ types }: SchemaAST.Union): boolean => {
  const kinds = types.flatMap(kindsOf)
  return types.every(isJson) || new Set(kinds).size === kinds.length
    || tagOf(types.map((type) => type._tag === "Objects" ? type : undefined)) !== undefined
}

/** The types of JSON that the values can have. */
const kindsOf = (ast: SchemaAST.AST): ReadonlyArray<string> => {
  if (ast._tag === "Union") return ast.types.flatMap(kindsOf)
  if (ast._tag === "Number") return isJson(ast) ? ["Number"] : ["Number", "String"]
  return [ast._tag === "Undefined" ? "Null" : ast._tag === "Literal" ? "String" : ast._tag]
}

/** Whether the JSON of each value is the value itself. Where NaN is allowed, it is written as a text. */
const isJson = (ast: SchemaAST.AST): boolean => {
  if (ast._tag === "Union") return ast.types.every(isJson)
  if (ast._tag === "Number") {
    return Schema.toCodecJson(Schema.make<Schema.Codec<number>>(ast)).ast.encoding === undefined
  }
  return ["String", "Boolean", "Null", "Literal"].includes(ast._tag)
}
