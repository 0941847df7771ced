/**
 * The content hash of a normalized state, for the divergence check.
 *
 * It reads the live values, so it also covers what a snapshot would drop. It includes the order of arrays, records,
 * `Map` and `Set`, which snapshots preserve. It excludes the order of `HashMap` and `HashSet`, which depends on the
 * process and on the version of Effect. Change `version` whenever the hash of any state changes.
 */
import * as DateTime from "effect/DateTime"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type * as SchemaAST from "effect/SchemaAST"
import { isExhaustion } from "../../primitives/resourceErrors.ts"
import { originalPartsOf } from "../../schema/ast/additions.ts"
import { isCacheSensitive, isPlainData, partsOf, some, someLinked } from "../../schema/ast/schemaAst.ts"
import { canGrow, isHashed, type Of, shapeOf } from "../../schema/ast/shape.ts"
import { withoutUndeclared } from "../../schema/codec/lossless/ambiguousUnions.ts"
import * as OrdinaryJson from "../../schema/codec/ordinary/ordinaryJson.ts"
import * as CompiledParsers from "../../schema/codec/parsers/compiledParsers.ts"
import * as UncheckedCodec from "../../schema/codec/parsers/uncheckedCodec.ts"
import { namesOf } from "../../schema/values/fieldNames.ts"
import { isCollection } from "../../schema/values/isCollection.ts"
import { wrappedIn } from "../../schema/values/wrappedValues.ts"
import { fields, inSteps, ordered, unordered, type Visit } from "./digest.ts"
import { inspectedJson } from "./inspectedJson.ts"
import * as LazyJson from "./lazyJson.ts"

/** The version of the hash function. It is part of `KeptState.form`. */
export const version = "content2"

const isUnordered = (value: object): value is Iterable<unknown> => HashMap.isHashMap(value) || HashSet.isHashSet(value)

/**
 * Returns the declared fields that an instance has. Its constructor derives any other fields. An error's `message` and
 * `cause` are not enumerable.
 */
const declaredIn = (instance: object, names: ReadonlyArray<string>): ReadonlyArray<string> =>
  names.filter((name) => Object.hasOwn(instance, name))

/** Returns the values to hash for a built-in such as `Error` or `RegExp`, whose fields and `toJSON` omit some data. */
const contentOfBuiltIn = (value: object): ReadonlyArray<unknown> | undefined => {
  if (value instanceof Error) return [value.name, value.message, value.cause, { ...value }]
  if (DateTime.isDateTime(value) && DateTime.isZoned(value)) {
    return [DateTime.toEpochMillis(value), DateTime.zoneToString(value.zone)]
  }
  return value instanceof RegExp || Reflect.get(value, Symbol.toStringTag) === "URLSearchParams"
    ? [String(value)]
    : undefined
}

/** Adds a value without a schema. */
const any: Visit = (value, digest) => {
  // Handle plain objects first. Effect's type guards test string keys, which plain data may have too.
  if (Object.getPrototypeOf(value) === Object.prototype && typeof Reflect.get(value, "toJSON") !== "function") {
    return fields(value, Object.keys(value), anyAt, digest)
  }
  if (isUnordered(value)) return unordered(value, any, digest)
  if (isCollection(value) || value instanceof Uint8Array || value instanceof LazyJson.LazyArray) {
    return ordered(value, anyAt, digest)
  }
  const type = value.constructor
  if (typeof type === "function" && Schema.isSchema(type) && "fields" in type) {
    return fields(value, declaredIn(value, Object.keys(Object(type.fields))), anyAt, digest)
  }
  const content = wrappedIn(value) ?? contentOfBuiltIn(value)
  if (content !== undefined) return ordered(content, anyAt, digest)
  // Prefer `toJSON`, except for `Option` and `Result`. An instance's fields may include caches or omit private content.
  const isTransparent = Option.isOption(value) || Result.isResult(value)
  return !isTransparent && Predicate.hasProperty(value, "toJSON") && typeof value.toJSON === "function"
    ? ordered(["toJSON", inspectedJson(value) ?? value.toJSON()], anyAt, digest)
    : fields(value, namesOf(value), anyAt, digest)
}

const anyAt = (): Visit => any

const visitorOf = (ast: SchemaAST.AST): Visit => {
  const shape = shapeOf(ast)
  switch (shape._tag) {
    case "Struct":
      return ofStruct(shape.fields, Object.keys)
    case "Class": {
      const names = shape.struct.propertySignatures.map(({ name }) => String(name))
      return ofStruct(shape.struct.propertySignatures, (value) => declaredIn(value, names))
    }
    case "Record": {
      const visit = visitorOf(shape.value)
      return (value, digest) => fields(value, Object.keys(value), () => visit, digest)
    }
    case "Array": {
      const elements = shape.elements.map(visitorOf)
      const rest = shape.rest === undefined ? any : visitorOf(shape.rest)
      return ofIterable((index) => elements[index] ?? rest)
    }
    case "Collection":
      return ofCollection(shape)
    case "Option": {
      const visit = visitorOf(shape.value)
      return (value, digest) => ordered(Option.isOption(value) ? Option.toArray(value) : [value], () => visit, digest)
    }
    case "Union": {
      const members = shape.members.map(visitorOf)
      return (value, digest) => (members[shape.indexOf(value)] ?? any)(value, digest)
    }
    case "Opaque":
      return ofOpaque(ast)
  }
}

const ofStruct = (
  signatures: ReadonlyArray<SchemaAST.PropertySignature>,
  namesIn: (value: object) => ReadonlyArray<string>
): Visit => {
  const visitors = new Map<PropertyKey, Visit>(signatures.map(({ name, type }) => [name, visitorOf(type)]))
  const visitOf = (name: string) => visitors.get(name) ?? any
  return (value, digest) => fields(value, namesIn(value), visitOf, digest)
}

const ofIterable = (visitAt: (index: number) => Visit): Visit => (value, digest) =>
  isCollection(value) ? ordered(value, visitAt, digest) : any(value, digest)

const ofCollection = (shape: Of<"Collection">): Visit => {
  const key = visitorOf(shape.key)
  const value = shape.value && visitorOf(shape.value)
  const visit = value === undefined ? key : ofIterable((index) => index === 0 ? key : value)
  const inOrder = ofIterable(() => visit)
  return (collection, digest) =>
    isUnordered(collection) ? unordered(collection, visit, digest) : inOrder(collection, digest)
}

/**
 * Selects what to hash for an opaque value: its JSON if possible. The hash must not depend on the iteration order of a
 * `HashMap` or `HashSet`. If a custom type wraps such a collection, the encoder therefore only unwraps the collection,
 * without converting it to JSON. If encoding could expose the order, the live value is hashed.
 */
const inputOf = (ast: SchemaAST.AST): "json" | "unwrapped" | "live" => {
  // Hash plain data without encoding it, because a transformation may vary its output, for example in whitespace.
  if (isPlainData(ast) && some(ast, ({ encoding }) => encoding !== undefined)) return "live"
  if (!someLinked(Schema.toCodecJson(Schema.make<Schema.Codec<unknown, unknown>>(ast)).ast, isHashed)) return "json"
  return some(ast, isHashed) || someLinked(ast, (each) => each.encoding !== undefined && convertsHashed(each))
    ? "live"
    : "unwrapped"
}

/** Whether a transformation of this schema may receive a hash collection while encoding. */
const convertsHashed = (ast: SchemaAST.AST): boolean =>
  [ast, ...ast.encoding?.slice(0, -1).map(({ to }) => to) ?? []].some((input) =>
    isHashed(input) || partsOf(input).some((part) => someLinked(part, isHashed))
  )

/** The shortcut takes one step, so it suits only small values, such as dates. */
const jsonEncoderOf = (ast: SchemaAST.AST): (value: unknown) => unknown =>
  canGrow(ast) ? LazyJson.encoder(ast) : OrdinaryJson.encoder(ast, LazyJson.encoder(ast))

/** Hashes an opaque value, such as a `Duration`, by its encoding if possible. */
const ofOpaque = (ast: SchemaAST.AST): Visit => {
  const input = inputOf(ast)
  const schema = Schema.make<Schema.Codec<unknown, unknown>>(ast)
  if (input === "live") return any
  const encode = input === "json"
    ? jsonEncoderOf(ast)
    : UncheckedCodec.retainingKeys(schema, CompiledParsers.encoder(schema))
  const stripsCaches = isCacheSensitive(ast)
  return (value, digest) => {
    let encoded: unknown
    try {
      encoded = encode(stripsCaches ? withoutUndeclared(ast, value) : value)
    } catch (error) {
      if (isExhaustion(error)) throw error
      return any(value, digest)
    }
    return ordered([encoded], anyAt, digest)
  }
}

/**
 * Describes how each part of a schema is hashed, for its fingerprint. Schemas with the same JSON can hash a value
 * differently, for example if only one of them uses `Schema.suspend`.
 */
export const layoutOf = (ast: SchemaAST.AST): string => {
  const shape = shapeOf(ast)
  if (shape._tag === "Class") return layoutOf(shape.struct)
  return shape._tag === "Opaque" ? inputOf(ast) : `${shape._tag}(${originalPartsOf(ast).map(layoutOf).join()})`
}

/** Creates the hash function for a schema. The function yields empty chunks, and finally the hash. */
export const make = (ast: SchemaAST.AST): (state: unknown) => Generator<Uint8Array, void> => {
  let visit: Visit | undefined
  return (state) => inSteps(state, () => visit ??= visitorOf(ast))
}
