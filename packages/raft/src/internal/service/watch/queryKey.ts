/**
 * The cache key of a watched query. Two requests share a key only if a handler cannot tell their payloads apart.
 * `Equal.equals` is too weak for that: it ignores the order of keys, and a class can define its own equality.
 */
import * as BigDecimal from "effect/BigDecimal"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import { isObject } from "../../schema/ast/shape.ts"
import { isPlainValue, isUrl } from "../../schema/values/plainData.ts"
import type { QueryRequest } from "../definition/localQueries.ts"

/** The maximum number of values in a payload with a shared key. The limit also ends the traversal of a cycle. */
const maxValues = 10_000

const keys = new WeakMap<QueryRequest, string>()
const ids = new WeakMap<object, number>()
let lastId = 0

const idOf = (value: object): number => {
  const id = ids.get(value) ?? ++lastId
  ids.set(value, id)
  return id
}

/** The content of an object, in order. Undefined if the object may have hidden content. */
const partsOf = (value: object): ReadonlyArray<unknown> | undefined => {
  if (isPlainValue(value)) {
    if (Array.isArray(value)) return value
    if (value instanceof Map || value instanceof Set || value instanceof Uint8Array) return [...value]
    if (value instanceof Date) return [value.getTime()]
    return isUrl(value) ? [String(value)] : Reflect.ownKeys(value).flatMap((name) => [name, Reflect.get(value, name)])
  }
  // For the types below, list only the properties from which all others are derived.
  if (DateTime.isDateTime(value)) return [value.epochMilliseconds, DateTime.isZoned(value) ? value.zone : undefined]
  if (DateTime.isTimeZone(value)) return [DateTime.isTimeZoneNamed(value) ? value.id : value.offset]
  if (BigDecimal.isBigDecimal(value)) return [value.value, value.scale]
  return Duration.isDuration(value) ? [value.value] : undefined
}

/** Serializes a request breadth-first. Returns undefined if its payload is too large or cannot be inspected. */
const serialize = ({ payload, refresh, tag }: QueryRequest): string | undefined => {
  const values = [tag, payload, refresh]
  const words: Array<string> = []
  for (const value of values) {
    if (typeof value === "symbol" || typeof value === "function") return undefined
    if (isObject(value)) {
      const prototype = Reflect.getPrototypeOf(value)
      const parts = partsOf(value)
      if (prototype === null || parts === undefined || values.length + parts.length > maxValues) return undefined
      words.push(`${idOf(prototype)}:${parts.length}`)
      values.push(...parts)
    } else if (typeof value === "string") words.push(JSON.stringify(value))
    else words.push(Object.is(value, -0) ? "-0" : `${typeof value}:${String(value)}`)
  }
  return words.join()
}

/** A request that cannot be serialized gets a unique key. The payload must not change after the first call. */
export const keyOf = (request: QueryRequest): string => {
  const known = request.key ?? keys.get(request)
  if (known !== undefined) return known
  const key = serialize(request) ?? `#${idOf(request)}`
  keys.set(request, key)
  return key
}
