/**
 * Detects in-place mutation of a value by comparing the contents of every reachable object. `Equal.equals` is not
 * enough, because it ignores key order and a class may define equality on only some of its fields.
 */
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"

/** Whether an object keeps all data in its own properties. Effect's data types do, and they all have `pipe`. */
const isTransparent = (value: object): boolean => {
  const prototype: unknown = Object.getPrototypeOf(value)
  return prototype === null || prototype === Object.prototype || Schema.isSchema(value.constructor) || "pipe" in value
}

/** The direct contents of an object; undefined if it may have private fields. */
const contentsOf = (value: object): ReadonlyArray<unknown> | undefined => {
  if (value instanceof Map || HashMap.isHashMap(value)) return [...value].flat()
  if (Array.isArray(value) || value instanceof Set || value instanceof Uint8Array || HashSet.isHashSet(value)) {
    return [...value]
  }
  if (value instanceof Date) return [value.getTime()]
  if (Reflect.get(value, Symbol.toStringTag) === "URL") return [String(value)]
  if (Redacted.isRedacted(value)) return [Redacted.value(value)]
  return isTransparent(value) ? Reflect.ownKeys(value).flatMap((key) => [key, Reflect.get(value, key)]) : undefined
}

/** Records a value, and returns a function that checks whether the value may have been mutated since. */
export const trackMutation = (root: unknown): () => boolean => {
  const recorded = new Map<object, ReadonlyArray<unknown>>()
  const pending = [root]
  while (pending.length > 0) {
    const value = pending.pop()
    if (typeof value !== "object" || value === null || recorded.has(value)) continue
    const contents = contentsOf(value)
    if (contents === undefined) return () => true
    recorded.set(value, contents)
    for (const each of contents) pending.push(each)
  }
  return () =>
    [...recorded].some(([value, before]) => {
      const after = contentsOf(value)
      return after?.length !== before.length || after.some((each, i) => !Object.is(each, before[i]))
    })
}
