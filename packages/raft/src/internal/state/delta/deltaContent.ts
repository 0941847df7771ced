/** Reduces a value to what `stateDelta.ts` can compare: a primitive, a struct, an array or a map. */
import * as BigDecimal from "effect/BigDecimal"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { crc32 } from "../../../shared/Checksum.ts"
import { tryOr } from "../../primitives/resourceErrors.ts"
import { wrappedIn } from "../../schema/values/wrappedValues.ts"
import { SortedMap } from "../../sortedMap/sortedMap.ts"
import { keyMapOf } from "../normalize/collectionDiff.ts"

const declaredNames = new WeakMap<object, ReadonlyArray<string> | null>()

/** Returns the names of the declared fields, if this is the prototype of a `Schema.Class`. */
export const fieldNamesOf = (prototype: object): ReadonlyArray<string> | null => {
  const known = declaredNames.get(prototype)
  if (known !== undefined) return known
  const type: unknown = prototype.constructor
  const names = Schema.isSchema(type) && "fields" in type ? Object.keys(Object(type.fields)) : null
  declaredNames.set(prototype, names)
  return names
}

const declaredFieldsOf = (value: object, names: ReadonlyArray<string>): object => {
  const fields: Record<string, unknown> = {}
  for (const name of names) if (Object.hasOwn(value, name)) fields[name] = Object(value)[name]
  return fields
}

/**
 * An instance of an unknown class counts only by its `toJSON`, because a query may have filled caches in its fields.
 */
const textOf = (value: { readonly toJSON?: unknown }): unknown =>
  typeof value.toJSON === "function" ? tryOr(() => JSON.stringify(value), undefined) : undefined

const ofContainer = (value: object): unknown => {
  if (Option.isOption(value)) return Option.toArray(value)
  if (Result.isResult(value)) return [value._tag, Result.merge(value)]
  if (HashMap.isHashMap(value) || value instanceof Map) return value
  if (HashSet.isHashSet(value)) return keyMapOf(value)
  if (value instanceof Set) return new Map(value.entries())
  if (value instanceof Uint8Array) return `${value.length} ${crc32(value)}`
  if (value instanceof Error) return [value.name, value.message, { ...value, stack: undefined }]
  if (Duration.isDuration(value)) return Duration.toMillis(value)
  if (BigDecimal.isBigDecimal(value)) return BigDecimal.format(value)
  const wrapped = wrappedIn(value)
  return wrapped === undefined ? textOf(value) : [...wrapped]
}

export const contentOf = (value: object): unknown => {
  const prototype = Reflect.getPrototypeOf(value)
  if (prototype === Object.prototype || Array.isArray(value) || value instanceof SortedMap) return value
  if (prototype === null) return { ...value }
  if (value instanceof Date) return value.getTime()
  const names = fieldNamesOf(prototype)
  if (names !== null) return declaredFieldsOf(value, names)
  if (!DateTime.isDateTime(value)) return ofContainer(value)
  const millis = DateTime.toEpochMillis(value)
  return DateTime.isZoned(value) ? [millis, DateTime.zoneToString(value.zone)] : millis
}
