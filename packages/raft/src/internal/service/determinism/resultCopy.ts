/**
 * Copies a result for a caller on the same node, so that mutating the result cannot change the node's state.
 *
 * `HashMap`, `HashSet` and `SortedMap` are returned as they are, because a query would otherwise take time linear in
 * their size. Instances of classes other than `Schema.Class` are also returned as they are, because there is no generic
 * way to copy them.
 */
import * as Equal from "effect/Equal"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { isObject } from "../codec/shape.ts"
import { setField } from "../codec/strictJson.ts"

/** Objects deeper than this are tracked, because a result may be cyclic. Few results are that deep. */
const untrackedDepth = 6

/** Objects deeper than this are not copied, so that the stack cannot overflow. */
const maxDepth = 1000

const isUrl = (value: object): boolean => Reflect.get(value, Symbol.toStringTag) === "URL"

type Seen = Set<object> | undefined

export const copyOf = (result: unknown): unknown => copyAt(result, 0, undefined)

const copyAt = (value: unknown, depth: number, seen: Seen): unknown => {
  if (!isObject(value) || depth > maxDepth || seen?.has(value) === true) return value
  const ancestors = depth < untrackedDepth ? undefined : (seen ?? new Set<object>()).add(value)
  const copy = copyObject(value, depth + 1, ancestors)
  ancestors?.delete(value)
  return copy
}

const copyFields = (value: object, depth: number, seen: Seen): object => {
  const fields: Record<string, unknown> = { ...value }
  for (const name in fields) if (isObject(fields[name])) setField(fields, name, copyAt(fields[name], depth, seen))
  return fields
}

const copyObject = (value: object, depth: number, seen: Seen): unknown => {
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype === Object.prototype) return copyFields(value, depth, seen)
  if (prototype === null) return Object.setPrototypeOf(copyFields(value, depth, seen), null)
  const copy = (part: unknown) => copyAt(part, depth, seen)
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
    const fields = copyFields(value, depth, seen)
    const instance: object = Reflect.construct(value.constructor, [fields, { disableChecks: true }])
    // The constructor parses the fields again, and a union in them would select its first matching member.
    for (const name of Object.keys(Object(Reflect.get(value.constructor, "fields")))) {
      if (Object.hasOwn(fields, name) && !Reflect.set(instance, name, Reflect.get(fields, name))) return value
    }
    return instance
  } catch {
    // The instance does not match its schema.
    return value
  }
}

/** Whether a value differs from an earlier copy of it. Unlike `Equal.equals`, this also compares the order of keys. */
export const wasMutated = (value: unknown, copy: unknown): boolean =>
  !Equal.equals(copy, value) || isReordered(value, copy)

const entriesOf = (value: object): ReadonlyArray<readonly [unknown, unknown]> =>
  value instanceof Map || value instanceof Set ? [...value.entries()] : Object.entries(value)

/** Compares the order of keys in two equal values. */
const isReordered = (value: unknown, copy: unknown): boolean => {
  if (value === copy || !isObject(value) || !isObject(copy) || ArrayBuffer.isView(value)) return false
  const copied = entriesOf(copy)
  return entriesOf(value).some(([key, part], i) =>
    !Equal.equals(copied[i]?.[0], key) || isReordered(part, copied[i]?.[1])
  )
}
