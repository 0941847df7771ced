/** Detects private fields, which can be neither copied nor compared. Only the source text of a class reveals them. */

/** Matches a use of a private field, also as compiled by TypeScript, Babel, SWC or esbuild. */
const privateAccess = /\.#[\p{L}_$]|_classPrivateField|_class_private_field|__privateGet/u

const results = new WeakMap<object, boolean>()

/** Conservative: whether the class of an object, or one of its base classes, uses private fields. */
export const hasPrivateFields = (value: object): boolean => {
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
