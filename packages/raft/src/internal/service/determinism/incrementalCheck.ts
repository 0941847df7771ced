/** Incremental round-trip check for collections, structs and unions: skips the parts that did not change. */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { newMembers } from "../../sortedMap/arrayDiff.ts"
import * as CompiledParsers from "../codec/compiledParsers.ts"
import * as KnownFields from "../codec/knownFields.ts"
import { idOf, partsOf, structOf, tagOf } from "../codec/schemaAst.ts"
import { kindOf } from "../snapshot/chunkPlan.ts"
import { changesOf } from "./collectionDiff.ts"
import * as RoundTripCheck from "./roundTripCheck.ts"

/**
 * Returns why a part of `after` that changed since `before` would not round-trip through a snapshot, or undefined if
 * all would. Calls `onInvalid` with the reason if a part round-trips but fails a schema check.
 */
export type Check = (before: unknown, after: unknown, onInvalid: (reason: string) => void) => string | undefined

/** Creates the check for a child schema. */
type Make = (ast: SchemaAST.AST) => Check

/** Whether values of a type can have an unbounded number of elements. */
export const canGrow = (ast: SchemaAST.AST): boolean =>
  ast._tag !== "Suspend" && (
    (ast._tag === "Objects" && ast.indexSignatures.length > 0) || (ast._tag === "Arrays" && ast.rest.length > 0)
    || kindOf(ast) !== undefined || partsOf(ast).some(canGrow)
  )

/** Creates the incremental check for a type, or returns undefined if its values must be checked as a whole. */
export const checkParts = (ast: SchemaAST.AST, make: Make): Check | undefined => {
  if (ast._tag === "Declaration") return canGrow(ast) ? ofDeclaration(ast, make) : undefined
  if (ast.encoding !== undefined) return undefined
  if (ast._tag === "Objects") return ast.indexSignatures.length === 0 ? ofStruct(ast, make) : ofRecord(ast, make)
  if (!canGrow(ast)) return undefined
  return ast._tag === "Arrays" ? ofArray(ast, make) : ast._tag === "Union" ? ofUnion(ast, make) : undefined
}

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null

const within = (name: string, found: string | undefined): string | undefined =>
  found === undefined ? undefined : `${name}: ${found}`

/** Returns the first problem that `find` reports. */
const firstOf = <A>(all: Iterable<A>, find: (each: A) => string | undefined): string | undefined => {
  for (const each of all) {
    const found = find(each)
    if (found !== undefined) return found
  }
  return undefined
}

interface Field {
  readonly name: string
  readonly isOptional: boolean
  readonly check: Check
}

/**
 * Small fields that always round-trip are checked together, and every other field only if it changed. A small field is
 * wrapped in a struct for the check, so that the reason includes its path.
 */
const ofStruct = ({ propertySignatures }: SchemaAST.Objects, make: Make): Check | undefined => {
  if (propertySignatures.some(({ name }) => typeof name !== "string")) return undefined
  const isSimple = ({ type }: SchemaAST.PropertySignature) => RoundTripCheck.alwaysRoundTrips(type) && !canGrow(type)
  // This test receives the whole struct. The other fields are checked below.
  const known = propertySignatures.map((each) =>
    isSimple(each) ? each : new SchemaAST.PropertySignature(each.name, Schema.Any.ast)
  )
  const testSimple = RoundTripCheck.make(
    new SchemaAST.Objects(propertySignatures.filter(isSimple), []),
    KnownFields.make(new SchemaAST.Objects(known, []))
  )
  const fields = propertySignatures.filter((each) => !isSimple(each)).map((signature): Field => {
    const [name, isOptional] = [String(signature.name), SchemaAST.isOptional(signature.type)]
    if (canGrow(signature.type)) {
      const check = make(signature.type)
      return { name, isOptional, check: (...values) => within(name, check(...values)) }
    }
    const test = RoundTripCheck.make(new SchemaAST.Objects([signature], []))
    return { name, isOptional, check: (_, value, onInvalid) => test({ [name]: value }, onInvalid) }
  })
  return (before, after, onInvalid) => {
    if (!isObject(after)) return "is not a struct"
    const [old, value] = [Object(before), Object(after)]
    return firstOf(fields, ({ check, isOptional, name }) => {
      if (!Object.hasOwn(value, name)) return isOptional ? undefined : `${name}: is missing`
      return value[name] === old[name] ? undefined : check(old[name], value[name], onInvalid)
    }) ?? testSimple(after, onInvalid)
  }
}

const ofRecord = ({ indexSignatures, propertySignatures }: SchemaAST.Objects, make: Make): Check | undefined => {
  const [signature, ...others] = indexSignatures
  if (signature === undefined || others.length + propertySignatures.length > 0) return undefined
  const { parameter, type } = signature
  // If keys have an encoding or a pattern, two keys may encode to the same string.
  if (parameter._tag !== "String" || parameter.encoding !== undefined) return undefined
  const testName = parameter.checks === undefined ? undefined : RoundTripCheck.make(parameter)
  const check = make(type)
  return (before, after, onInvalid) => {
    if (!isObject(after)) return "is not a record"
    const [old, record] = [Object(before), Object(after)]
    return firstOf(Object.keys(record), (name) => {
      if (record[name] === old[name]) return undefined
      return within(name, testName?.(name, onInvalid) ?? check(old[name], record[name], onInvalid))
    })
  }
}

/** An array, optionally with leading elements of their own type, as in a tuple or a non-empty array. */
const ofArray = ({ elements, rest }: SchemaAST.Arrays, make: Make): Check | undefined => {
  const [others, ...last] = rest
  if (last.length > 0 || elements.some(SchemaAST.isOptional)) return undefined
  const checks = elements.map(make)
  const { length } = checks
  const check = others === undefined ? undefined : make(others)
  return (before, after, onInvalid) => {
    if (!Array.isArray(after)) return "is not an Array"
    if (after.length < length || (check === undefined && after.length > length)) return `has ${after.length} elements`
    const old: ReadonlyArray<unknown> = Array.isArray(before) ? before : []
    const found = firstOf(checks.entries(), ([index, each]) => each(old[index], after[index], onInvalid))
    if (found !== undefined || check === undefined) return found
    const changes = length === 0 ? newMembers(old, after) : newMembers(old.slice(length), after.slice(length))
    return firstOf(changes, ([one, other]) => check(one, other, onInvalid))
  }
}

/** A union of object types and scalars. The JSON of an object is never confused with that of a scalar. */
const ofUnion = (union: SchemaAST.Union, make: Make): Check | undefined => {
  const [type, ...others] = union.types.filter((each) => !isScalar(each))
  if (type === undefined) return undefined
  const test = RoundTripCheck.make(union)
  if (others.length === 0 && checkParts(type, make) !== undefined) {
    const check = make(type)
    return (before, after, onInvalid) => isObject(after) ? check(before, after, onInvalid) : test(after, onInvalid)
  }
  const types = [type, ...others]
  const structs = types.map((each) => each._tag === "Objects" && each.encoding === undefined ? each : structOf(each))
  const tag = tagOf(structs, false)
  if (tag === undefined) return undefined
  const checks = new Map<unknown, Check>(types.map((each, index) => [tag.tags[index], make(each)]))
  return (before, after, onInvalid) =>
    (checks.get(Object(after)[tag.name]) ?? ((_, value) => test(value, onInvalid)))(before, after, onInvalid)
}

const scalars = ["Null", "Undefined", "Void", "String", "Number", "Boolean", "BigInt", "Literal", "Enum"]

const isScalar = ({ _tag, encoding }: SchemaAST.AST): boolean => encoding === undefined && scalars.includes(_tag)

const ofDeclaration = (ast: SchemaAST.Declaration, make: Make): Check | undefined => {
  const struct = structOf(ast)
  if (struct !== undefined) return ofClass(ast, struct, make)
  const [first, second] = ast.typeParameters
  if (ast.encoding !== undefined || first === undefined) return undefined
  if (idOf(ast) === "effect/schema/Option") return ofOption(make(first))
  const kind = kindOf(ast)
  if (kind === undefined) return undefined
  const check = second === undefined ? make(first) : ofPair(RoundTripCheck.make(first), make(second))
  return (before, after, onInvalid) => {
    const changes = changesOf(kind, before, after)
    return changes === undefined ? `is not a ${kind}` : firstOf(changes, ([old, one]) => check(old, one, onInvalid))
  }
}

const ofPair = (testKey: RoundTripCheck.Test, check: Check): Check => (before, after, onInvalid) => {
  const [key, value]: ReadonlyArray<unknown> = Array.isArray(after) ? after : []
  return testKey(key, onInvalid) ?? check(Array.isArray(before) ? before[1] : undefined, value, onInvalid)
}

const ofOption = (check: Check): Check => (before, after, onInvalid) => {
  if (!Option.isOption(after)) return "is not an Option"
  const old = Option.isOption(before) ? Option.getOrUndefined(before) : undefined
  return Option.isSome(after) ? check(old, after.value, onInvalid) : undefined
}

const ofClass = (ast: SchemaAST.Declaration, struct: SchemaAST.Objects, make: Make): Check => {
  const isInstance = CompiledParsers.guard(Schema.make(ast))
  const test = RoundTripCheck.make(ast)
  const check = make(struct)
  const { length } = struct.propertySignatures
  return (before, after, onInvalid) =>
    // An instance may have fields that are not encoded.
    isInstance(after) && Object.keys(Object(after)).length <= length
      ? check(before, after, onInvalid)
      : test(after, onInvalid)
}
