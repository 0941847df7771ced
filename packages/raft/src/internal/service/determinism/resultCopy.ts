/**
 * Copies a result for a caller on the same node, so that mutating the result cannot change the node's state.
 *
 * `HashMap`, `HashSet` and `SortedMap` are returned as they are, because a query would otherwise take time linear in
 * their size. Instances of classes other than `Schema.Class`, and of its plain subclasses with private fields, are also
 * returned as they are, because there is no generic way to copy them.
 */
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { classCodecOf } from "../codec/classCodec.ts"
import { hasPrivateFields } from "../codec/privateFields.ts"
import { isObject } from "../codec/schema/shape.ts"
import { setField } from "../codec/strictJson.ts"

/** A deeper result may be cyclic, so it is copied again with every object tracked. Few results are that deep. */
const untrackedDepth = 6

/** Objects deeper than this are not copied, so that the stack cannot overflow. */
const maxDepth = 1000

const isUrl = (value: object): boolean => Reflect.get(value, Symbol.toStringTag) === "URL"

interface Pass {
  /** The copy of each visited object. Undefined in the first pass. */
  readonly copies: Map<object, unknown> | undefined
  /** Set when the first pass exceeds `untrackedDepth`, or finds a property that may share objects with a field. */
  isAborted: boolean
}

export const copyOf = (result: unknown): unknown => {
  if (!isObject(result)) return result
  const first: Pass = { copies: undefined, isAborted: false }
  const copy = copyAt(result, 0, first)
  return first.isAborted ? copyAt(result, 0, { copies: new Map(), isAborted: false }) : copy
}

const copyAt = (value: unknown, depth: number, pass: Pass): unknown => {
  if (!isObject(value) || depth > maxDepth) return value
  const { copies } = pass
  if (copies === undefined) {
    pass.isAborted ||= depth > untrackedDepth
    return pass.isAborted ? value : copyObject(value, depth + 1, pass)
  }
  if (!copies.has(value)) {
    // Until the copy exists, a cycle leads back to the original.
    copies.set(value, value)
    copies.set(value, copyObject(value, depth + 1, pass))
  }
  return copies.get(value)
}

const copyFields = (value: object, depth: number, pass: Pass): object => {
  const fields: Record<string, unknown> = { ...value }
  pass.copies?.set(value, fields)
  for (const name in fields) if (isObject(fields[name])) setField(fields, name, copyAt(fields[name], depth, pass))
  return fields
}

type Construct = (fields: object) => unknown

const decoders = new WeakMap<object, Construct | undefined>()

/**
 * Returns the decoder of a class, which unlike its constructor does not visit the contents of the fields. A plain
 * subclass has no decoder of its own.
 */
const decoderOf = (type: Schema.Top): Construct | undefined => {
  if (!decoders.has(type)) {
    decoders.set(type, Object.hasOwn(Object.getPrototypeOf(type), "ast") ? classCodecOf(type.ast)?.decode : undefined)
  }
  return decoders.get(type)
}

/** Whether an object is a map, set or date with extra properties, or belongs to a subclass of these or of `Array`. */
export const extendsBuiltIn = (value: object): boolean => {
  const type = builtIns.find((each) => value instanceof each)
  return type !== undefined
    && (Object.getPrototypeOf(value) !== type.prototype || (type !== Array && Object.keys(value).length > 0))
}

const builtIns = [Array, Map, Set, Date]

/** The second argument of a constructor. A subclass that expects another argument may store this one as a property. */
const withoutChecks = Object.freeze({ disableChecks: true })

/** False for primitives. */
const hasSamePrototype = (one: unknown, other: unknown): boolean =>
  Object(one) === one && Object(other) === other && Object.getPrototypeOf(one) === Object.getPrototypeOf(other)

/** Gives `instance` the properties of `value` that are not among its `fields`. Returns whether that was possible. */
const copyExtras = (value: object, instance: object, fields: object, depth: number, pass: Pass): boolean => {
  const names = Reflect.ownKeys(value)
  return names.every((name) => {
    if (Object.hasOwn(fields, name)) return true
    const property = Reflect.getOwnPropertyDescriptor(value, name) ?? {}
    if (!("value" in property)) return false
    // Keep what the constructor has created, because the original's function or object may refer to the original.
    const created: unknown = Reflect.getOwnPropertyDescriptor(instance, name)?.value
    if (created !== withoutChecks && hasSamePrototype(created, property.value)) return true
    pass.isAborted ||= isObject(property.value)
    return Reflect.defineProperty(instance, name, { ...property, value: copyAt(property.value, depth, pass) })
  }) && Reflect.ownKeys(instance).length === names.length
}

const copyObject = (value: object, depth: number, pass: Pass): unknown => {
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype === Object.prototype) return copyFields(value, depth, pass)
  if (prototype === null) return Object.setPrototypeOf(copyFields(value, depth, pass), null)
  if (prototype !== Array.prototype && extendsBuiltIn(value)) return value
  const copy = (part: unknown) => copyAt(part, depth, pass)
  if (Array.isArray(value)) return value.map(copy)
  if (value instanceof Date) return new Date(value)
  // `Buffer.slice` would return a view.
  if (value instanceof Uint8Array) return Uint8Array.prototype.slice.call(value)
  if (value instanceof Map) return new Map(Array.from(value, ([key, each]) => [copy(key), copy(each)]))
  if (value instanceof Set) return new Set(Array.from(value, copy))
  if (Option.isOption(value)) return Option.map(value, copy)
  if (Result.isResult(value)) return Result.mapBoth(value, { onFailure: copy, onSuccess: copy })
  if (isUrl(value)) return Reflect.construct(value.constructor, [String(value)])
  if (value instanceof Error || !Schema.isSchema(value.constructor)) return value
  try {
    // Decoding initializes private fields as it does for a remote caller. A plain subclass may need other arguments.
    const decode = decoderOf(value.constructor)
    if (decode === undefined && hasPrivateFields(value)) return value
    const entries = Object.keys(Object(Reflect.get(value.constructor, "fields")))
      .filter((name) => Object.hasOwn(value, name)).map((name) => [name, copy(Reflect.get(value, name))] as const)
    const fields = Object.fromEntries(entries)
    const decoded = decode?.(fields)
    const instance: object = isObject(decoded) && Object.getPrototypeOf(decoded) === prototype
      ? decoded
      : Reflect.construct(value.constructor, [fields, withoutChecks])
    // The constructor parses the fields again, and a union in them would select its first matching member.
    const hasFields = entries.every(([name, field]) => Reflect.set(instance, name, field))
    return hasFields && Object.getPrototypeOf(instance) === prototype &&
        copyExtras(value, instance, fields, depth, pass)
      ? instance
      : value
  } catch {
    // The instance does not match its schema.
    return value
  }
}
