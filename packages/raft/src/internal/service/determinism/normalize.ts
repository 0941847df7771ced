/**
 * Normalizes a new state: replaces every part that a command changed with what a snapshot would restore.
 *
 * New parts are copied, except for the array keys of a `SortedMap`. Apart from those keys, a normalized state has its
 * fields in schema order, has no undeclared fields, contains no object twice, and shares no object with a handler or
 * caller. Unchanged parts are already normalized, so the cost depends on the size of the change.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import {
  findAnyLoss,
  findLostContent,
  findShadowedData,
  findShadowedField,
  hasAmbiguousUnion,
  hasVoidMember,
  mayLoseContent
} from "../codec/ambiguousUnions.ts"
import { classCodecOf } from "../codec/classCodec.ts"
import * as CompiledParsers from "../codec/compiledParsers.ts"
import { isCollection } from "../codec/schema/isCollection.ts"
import { hasOverlap } from "../codec/schema/schemaAst.ts"
import { hasField, isObject, type Of, type Shape, shapeOf } from "../codec/schema/shape.ts"
import { setField } from "../codec/strictJson.ts"
import { lengthOf } from "../snapshot/streamingEncoder.ts"
import { normalizeArray, normalizeCollection } from "./collections.ts"
import * as ConstructorCheck from "./constructorCheck.ts"
import * as RoundTripCheck from "./roundTripCheck.ts"
import { type Accept, type Findings, Rejection } from "./stateRule.ts"

/** Creates the normalizer for a schema. */
export const make = (ast: SchemaAST.AST): Accept => {
  const shape = shapeOf(ast)
  const accept = ofShape(ast, shape)
  const check = shape._tag === "Opaque" ? undefined : RoundTripCheck.ownChecks(ast)
  return (before, after, findings) => {
    // Skip an unchanged value. Always check undefined, because an undefined `before` may mean that there was no value.
    if (Object.is(before, after) && after !== undefined) return after
    const kept = accept(before, after, findings)
    if (check !== undefined) findings.invalid = check(kept) ?? findings.invalid
    return kept
  }
}

const ofShape = (ast: SchemaAST.AST, shape: Shape): Accept => {
  switch (shape._tag) {
    case "Struct":
      return ofStruct(shape)
    case "Record":
      return ofRecord(shape)
    case "Array":
      return shape.elements.some(mayBeOmitted) ? ofShortenedTuple(ofOpaque(ast), ofArray(shape)) : ofArray(shape)
    case "Collection":
      return normalizeCollection(shape.kind, make(shape.key), shape.value && make(shape.value))
    case "Option":
      return ofOption(make(shape.value))
    case "Class":
      return ofClass(ast, shape.struct)
    case "Union":
      return ofUnion(shape, ofOpaque(ast), hasVoidMember(ast))
    case "Opaque":
      return ofOpaque(ast)
  }
}

/** Calls `accept` for the field `name`, and prefixes any error message with that name. */
const within = (name: string, accept: Accept, before: unknown, after: unknown, findings: Findings): unknown => {
  const { invalid, lostField } = findings
  try {
    const kept = accept(before, after, findings)
    if (findings.invalid !== invalid) findings.invalid = `${name}: ${findings.invalid}`
    if (findings.lostField !== lostField) findings.lostField = `${name}: ${findings.lostField}`
    return kept
  } catch (error) {
    throw error instanceof Rejection ? new Rejection(`${name}: ${error.message}`) : error
  }
}

type Fields = Record<string, unknown>

const noFields: Fields = {}

const fieldsOf = (value: unknown, what: string): Fields => {
  const isPlain = isObject(value) && Object.getPrototypeOf(value) === Object.prototype
  if (!isPlain && (!isObject(value) || isCollection(value))) throw new Rejection(`is not a ${what}`)
  return Object(value)
}

const has = (struct: Fields, name: string, { keepsFields }: Findings): boolean =>
  keepsFields === true ? hasField(struct, name) : Object.hasOwn(struct, name)

/** Normalizes one field of `after` into `kept`. */
type Field = (before: Fields, after: Fields, kept: Fields, findings: Findings) => void

const ofStruct = (shape: Of<"Struct">): Accept => {
  const fields = shape.fields.map(ofField)
  return (before, after, findings) => {
    const old: Fields = isObject(before) ? Object(before) : noFields
    const value = fieldsOf(after, "struct")
    const kept: Fields = {}
    for (const field of fields) field(old, value, kept, findings)
    return kept
  }
}

const ofField = (signature: SchemaAST.PropertySignature): Field => {
  const { type } = signature
  const name = String(signature.name)
  if (type.encoding !== undefined && shapeOf(type)._tag === "Opaque") return ofEncodedField(name, signature)
  const accept = make(type)
  const isOptional = SchemaAST.isOptional(type)
  return (before, after, kept, findings) => {
    if (has(after, name, findings)) setField(kept, name, within(name, accept, before[name], after[name], findings))
    else if (!isOptional) throw new Rejection(`${name}: is missing`)
  }
}

/** A transformation may add or remove the field's key, so this encodes and decodes a struct with only that field. */
const ofEncodedField = (name: string, signature: SchemaAST.PropertySignature): Field => {
  const accept = ofOpaque(new SchemaAST.Objects([signature], []))
  return (before, after, kept, findings) => {
    const isPresent = has(after, name, findings)
    const isSame = isPresent && Object.hasOwn(before, name) && Object.is(before[name], after[name])
    const restored = isSame ? after : Object(accept(undefined, isPresent ? { [name]: after[name] } : {}, findings))
    if (isSame || Object.hasOwn(restored, name)) setField(kept, name, restored[name])
  }
}

const ofRecord = (shape: Of<"Record">): Accept => {
  const [acceptKey, accept] = [make(shape.key), make(shape.value)]
  return (before, after, findings) => {
    const old: Fields = isObject(before) ? Object(before) : noFields
    const record = fieldsOf(after, "record")
    const kept: Fields = {}
    for (const name of Object.keys(record)) {
      const isNew = !Object.hasOwn(old, name)
      if (isNew) within(name, acceptKey, undefined, name, findings)
      setField(kept, name, within(name, accept, isNew ? undefined : old[name], record[name], findings))
    }
    return kept
  }
}

const ofArray = (shape: Of<"Array">): Accept => {
  const elements = shape.elements.map(make)
  const rest = shape.rest && make(shape.rest)
  const { length } = elements
  return (before, after, findings) => {
    if (!Array.isArray(after)) throw new Rejection("is not an Array")
    if (after.length < length || (rest === undefined && after.length > length)) {
      throw new Rejection(`has ${after.length} elements`)
    }
    const old: ReadonlyArray<unknown> = Array.isArray(before) ? before : []
    if (length === 0 && rest !== undefined) return normalizeArray(rest, old, after, findings)
    const kept = elements.map((accept, index) => accept(old[index], after[index], findings))
    return rest === undefined
      ? kept
      : kept.concat(normalizeArray(rest, old.slice(length), after.slice(length), findings))
  }
}

const mayBeOmitted = (element: SchemaAST.AST): boolean => SchemaAST.isOptional(SchemaAST.toEncoded(element))

/**
 * A transformation may omit an element from the JSON, so with `keepsFields` the tuple is encoded and decoded as a
 * whole.
 */
const ofShortenedTuple = (acceptWhole: Accept, acceptParts: Accept): Accept => (before, after, findings) =>
  (findings.keepsFields === true ? acceptWhole : acceptParts)(before, after, findings)

const ofOption = (accept: Accept): Accept => (before, after, findings) => {
  if (!Option.isOption(after)) throw new Rejection("is not an Option")
  const old = Option.isOption(before) ? Option.getOrUndefined(before) : undefined
  return Option.map(after, (value) => accept(old, value, findings))
}

/** An instance is rebuilt from its fields by the class's own decoder. */
const ofClass = (ast: SchemaAST.AST, struct: SchemaAST.Objects): Accept => {
  const [accept, acceptWhole] = [make(struct), ofOpaque(ast)]
  const codec = classCodecOf(ast)
  if (codec === undefined) return acceptWhole
  const { decode, encode } = codec
  const construct = ConstructorCheck.make(ast, struct, decode)
  const isInstance = CompiledParsers.guard(Schema.make(ast))
  return (before, after, findings) => {
    if (!isInstance(after)) return acceptWhole(before, after, findings)
    const previous = isInstance(before) ? before : undefined
    const fields = accept(previous && encode(previous), encode(after), findings)
    const kept = findings.keepsFields === true ? construct(Object(fields), previous) : decode(fields)
    if (findings.checksTypes === true) checkSubclass(Object(after), Object(kept))
    return kept
  }
}

/**
 * If the schema names a base class, a subclass instance is rebuilt as that base class (`kept`). Throws if this drops a
 * schema field of the subclass. Other properties are ignored: they may be caches that only some nodes have filled.
 */
const checkSubclass = (instance: object, kept: object): void => {
  if (Object.getPrototypeOf(instance) === Object.getPrototypeOf(kept)) return
  const lost = Object.keys(Object(instance.constructor).fields ?? {}).find((name) =>
    Object.hasOwn(instance, name) && Reflect.get(instance, name) !== undefined && !Object.hasOwn(kept, name)
  )
  if (lost === undefined) return
  throw new Rejection(`would lose the field ${lost}, because the schema declares only its base class`)
}

const ofUnion = (
  { hasBigIntTag, hasEncodedTag, indexOf, members }: Of<"Union">,
  acceptWhole: Accept,
  hasVoid: boolean
): Accept => {
  const all = members.map(make)
  return (before, after, findings) => {
    const index = indexOf(after)
    // If `before` is another union member, a different schema normalized its parts, so they cannot be reused.
    const kept = (all[index] ?? acceptWhole)(indexOf(before) === index ? before : undefined, after, findings)
    const mayChangeMember = (hasEncodedTag && findings.checksTags === true) ||
      (hasBigIntTag && findings.checksValues === true) || (hasVoid && findings.checksTypes === true)
    if (mayChangeMember) acceptWhole(undefined, kept, { ...findings })
    return kept
  }
}

/** Encodes and decodes the whole value, and reports a field that a union drops. */
const ofOpaque = (ast: SchemaAST.AST): Accept => {
  const accept = byRoundTrip(ast)
  if (!mayLoseContent(ast)) return accept
  const mayShadow = hasAmbiguousUnion(ast)
  return (before, after, findings) => {
    const kept = accept(before, after, findings)
    const findShadowed = findings.keepsFields === true ? findShadowedData : findShadowedField
    const shadowed = mayShadow ? findShadowed(ast, after, kept) : undefined
    if (shadowed !== undefined) findings.lostField = shadowed
    const find = findings.keepsFields === true ? findAnyLoss : findLostContent
    const lost = findings.checksTypes === true ? find(ast, after, kept) : undefined
    if (lost !== undefined) throw new Rejection(lost)
    return kept
  }
}

const byRoundTrip = (ast: SchemaAST.AST): Accept => {
  const restore = RoundTripCheck.restorer(ast)
  const schema = Schema.make<Schema.Codec<unknown, unknown>>(ast)
  if (!hasOverlap(schema)) return (_, after, findings) => restore(after, findings)
  // A value with an undeclared field matches no union member exactly. The first member that accepts the value may drop
  // declared fields too, so choose the member that keeps the most data. With `keepsFields`, `restore` handles this.
  const isExact = RoundTripCheck.matchesExactly(schema)
  const members = ast._tag === "Union" && ast.encoding === undefined ? ast.types.map(make) : []
  return (_, after, findings) => {
    if (findings.keepsFields === true || isExact(after, findings)) return restore(after, findings)
    const [closest] = members.flatMap((accept) => attempt(accept, after, findings))
      .sort((one, other) => lengthOf(other, Infinity) - lengthOf(one, Infinity))
    if (closest === undefined) {
      throw new Rejection("has an undeclared or invalid field in a union without a discriminant")
    }
    return restore(closest, findings)
  }
}

/** Returns the normalized value, or nothing if it is rejected. */
const attempt = (accept: Accept, value: unknown, { checksTypes }: Findings): ReadonlyArray<unknown> => {
  try {
    return [accept(undefined, value, { invalid: undefined, checksTypes })]
  } catch (error) {
    if (error instanceof Rejection) return []
    throw error
  }
}
