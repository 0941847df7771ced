/**
 * Identifies plain data: objects whose whole content can be read, and so copied and compared. Any other object may keep
 * content in private fields or closures, or have properties that refer back to the object.
 */
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"

/** Matches a use of a private field, also as compiled by TypeScript, Babel, SWC or esbuild. */
const privateAccess = /\.#[\p{L}_$]|_classPrivateField|_class_private_field|__privateGet/u

const results = new WeakMap<object, boolean>()

/** Conservative: whether the class of an object, or one of its base classes, uses private fields. */
const hasPrivateFields = (value: object): boolean => {
  const prototype = Reflect.getPrototypeOf(value)
  if (prototype === null) return false
  const known = results.get(prototype)
  if (known !== undefined) return known
  const type: unknown = prototype.constructor
  const result = (typeof type === "function" && privateAccess.test(Function.prototype.toString.call(type)))
    || hasPrivateFields(prototype)
  results.set(prototype, result)
  return result
}

/** Whether an object is an instance of a `Schema.Class`, and has nothing but declared fields. */
const hasOnlyDeclaredFields = (value: object): boolean => {
  const type: unknown = value.constructor
  if (value instanceof Error || !Schema.isSchema(type) || !("fields" in type)) return false
  // A subclass that was declared without `.extend` has no schema of its own.
  return Object.hasOwn(Object.getPrototypeOf(type), "ast") && !hasPrivateFields(value)
    && Reflect.ownKeys(value).every((name) => Object.hasOwn(Object(type.fields), name))
}

export const isUrl = (value: object): boolean =>
  Reflect.get(value, Symbol.toStringTag) === "URL" && Object.hasOwn(Object.getPrototypeOf(value), "href")

const builtIns: ReadonlyArray<unknown> = [Map.prototype, Set.prototype, Date.prototype]

/** Tests only the object itself, not the objects that it contains. */
export const isPlainValue = (value: object): boolean => {
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype === Object.prototype || prototype === Array.prototype || prototype === null) return true
  if (builtIns.includes(prototype) || isUrl(value)) return Object.keys(value).length === 0
  return value instanceof Uint8Array || Option.isOption(value) || Result.isResult(value) || hasOnlyDeclaredFields(value)
}
