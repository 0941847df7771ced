/**
 * Identifies plain data: objects whose whole content can be read, and so copied and compared. Any other object may keep
 * content in private fields or closures, or have properties that refer back to the object.
 */
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { type Assumption, holds } from "../../../shared/Assumptions.ts"
import { prototypeOf } from "./legacy/derivedPrototypes.ts"

/** Matches a constructor or a private member, also as compiled by TypeScript, Babel, SWC or esbuild. */
const hiddenState = /(?<![.\w])constructor\s*\(|\.#[\p{L}_$]|_classPrivate|_class_private|__private(Get|Method)/u

export const generatedClasses: Assumption = {
  dependency: "effect",
  detail: "the classes that Schema.Class generates",
  check: () => {
    const Generated = Schema.Class<object>("Sample")({})
    class Derived extends Generated {}
    // Reading `ast` would store it, if Effect cached it on the class.
    return Derived.ast !== undefined && Object.hasOwn(Generated, "ast") && !Object.hasOwn(Derived, "ast")
  }
}

/**
 * Whether Effect has generated a class, whose constructor only assigns the declared fields. If in doubt, that
 * constructor counts as the application's, and every new instance is checked.
 */
export const isGenerated = (type: object): boolean => Object.hasOwn(type, "ast") && holds(generatedClasses)

const plainClasses = new WeakMap<object, boolean>()

/** Whether a schema class and its superclasses have no application-defined constructor or private member. */
const isPlainClass = (type: unknown): boolean => {
  if (typeof type !== "function" || !Schema.isSchema(type)) return true
  const isPlain = plainClasses.get(type) ?? (
    (isGenerated(type) || !hiddenState.test(Function.prototype.toString.call(type)))
    && isPlainClass(Object.getPrototypeOf(type))
  )
  plainClasses.set(type, isPlain)
  return isPlain
}

/** Returns the declared fields of an instance of a plain `Schema.Class`; undefined for any other object. */
export const declaredFieldsOf = (value: object): object | undefined => {
  const type: unknown = Reflect.getPrototypeOf(value)?.constructor
  if (value instanceof Error || !Schema.isSchema(type) || !("fields" in type)) return undefined
  return isPlainClass(type) ? Object(type.fields) : undefined
}

const hasOnlyDeclaredFields = (value: object): boolean => {
  const fields = declaredFieldsOf(value)
  return fields !== undefined && Reflect.ownKeys(value).every((name) => Object.hasOwn(fields, name))
}

export const isUrl = (value: object): boolean =>
  Reflect.get(value, Symbol.toStringTag) === "URL" && Object.hasOwn(Object.getPrototypeOf(value), "href")

const builtIns: ReadonlyArray<unknown> = [Map.prototype, Set.prototype, Date.prototype]

/** Tests only the object itself, not the objects that it contains. */
export const isPlainValue = (value: object): boolean => {
  const prototype = prototypeOf(value)
  if (prototype === Object.prototype || prototype === Array.prototype || prototype === null) return true
  if (builtIns.includes(prototype) || isUrl(value)) return Object.keys(value).length === 0
  return value instanceof Uint8Array || Option.isOption(value) || Result.isResult(value) || hasOnlyDeclaredFields(value)
}
