/**
 * Recognizes the errors, collections and plain objects of every realm. Jest and Vitest's `vmThreads` give each test
 * file its own `Error` and `Object`, so values from `node:fs`, `node:sqlite` and `fetch` are not instances of them. Use
 * this module wherever a value may come from the platform, and `Text.isBytes` for byte arrays.
 *
 * Code that classifies a handler's state or exception keeps its own checks, so that old entries replay as they did.
 */

const errorTags: ReadonlyArray<string> = ["[object Error]", "[object DOMException]"]

export const isError = (value: unknown): value is Error =>
  value instanceof Error || errorTags.includes(Object.prototype.toString.call(value))

export const isAggregateError = (value: unknown): value is AggregateError =>
  value instanceof AggregateError ||
  isError(value) && value.name === "AggregateError" && "errors" in value && Array.isArray(value.errors)

/** Returns the name of the type, if a value is a `Map` or a `Set`. */
export const collectionNameOf = (value: unknown): "Map" | "Set" | undefined => {
  const tag = Object.prototype.toString.call(value)
  if (value instanceof Map || tag === "[object Map]") return "Map"
  return value instanceof Set || tag === "[object Set]" ? "Set" : undefined
}

/** The message of an error, or any other thrown value as a string. */
export const messageOf = (value: unknown): string => isError(value) ? value.message : String(value)

/** Whether a value has no prototype, or one without a parent, such as the `Object.prototype` of any realm. */
export const isPlainObject = (value: unknown): value is Readonly<Record<string, unknown>> => {
  if (typeof value !== "object" || value === null) return false
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null
}
