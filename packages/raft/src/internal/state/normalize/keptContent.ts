/**
 * Tests whether an instance of a custom type has kept its content in a round trip.
 *
 * `Equal.equals` also reads caches, which a query fills on one member only. The restored instance is new, so whatever
 * it leaves empty may be a cache, and is not compared. The verdicts must never change: log replay depends on them.
 */
import * as Equal from "effect/Equal"
import { tryOr } from "../../primitives/resourceErrors.ts"
import { isObject, isPlain } from "../../schema/ast/shape.ts"

/** The elements of a collection, or the fields of a plain object. Undefined for any other value. */
const entriesOf = (value: object): ReadonlyArray<unknown> | undefined => {
  if (Array.isArray(value) || value instanceof Set || value instanceof Map) return [...value]
  if (!isPlain(value)) return undefined
  return Object.entries(value).filter(([, field]) => field !== undefined).sort(([a], [b]) => a < b ? -1 : 1)
}

const isEmpty = (value: unknown): boolean =>
  value === undefined || value === null || (isObject(value) && entriesOf(value)?.length === 0)

/** The other properties of a date or a decimal hold its input and settings, such as the machine's locale. */
const primitiveOf = (value: unknown): unknown => isObject(value) ? tryOr(() => value.valueOf(), value) : value

const gettersOf = (prototype: object | null): ReadonlyArray<PropertyKey> =>
  prototype === null || prototype === Object.prototype ? [] : [
    ...Reflect.ownKeys(prototype).filter((name) => Reflect.getOwnPropertyDescriptor(prototype, name)?.get),
    ...gettersOf(Reflect.getPrototypeOf(prototype))
  ]

/** A getter shows private fields. A second reading reveals whether it depends on something else, such as the clock. */
const keepsGetter = (value: object, restored: object, name: PropertyKey): boolean =>
  tryOr(() => {
    const [first, own, second] = [restored, value, restored].map((each): unknown => Reflect.get(each, name))
    // A getter may return a new instance of its own class, so the getters of its result are not read.
    return keeps(own, first, false, new Set()) || !keeps(second, first, false, new Set())
  }, true)

const keeps = (value: unknown, restored: unknown, readsGetters: boolean, seen: Set<object>): boolean => {
  if (value === restored || isEmpty(restored) || typeof restored === "function") return true
  const primitive = primitiveOf(restored)
  if (!isObject(primitive)) return Equal.equals(primitiveOf(value), primitive)
  if (!isObject(value) || !isObject(restored)) return false
  if (Equal.isEqual(restored) || ArrayBuffer.isView(restored)) return Equal.equals(value, restored)
  if (seen.has(restored)) return true
  seen.add(restored)
  const entries = entriesOf(restored)
  if (entries !== undefined) {
    const own = entriesOf(value)
    return own?.length === entries.length && entries.every((each, at) => keeps(own[at], each, readsGetters, seen))
  }
  // The getters fill caches, so the fields are selected before they run, and compared afterwards.
  const fields = Object.keys(restored).filter((name) => !isEmpty(Reflect.get(restored, name)))
  const getters = readsGetters ? gettersOf(Reflect.getPrototypeOf(restored)) : []
  return getters.every((name) => keepsGetter(value, restored, name))
    && fields.every((name) => keeps(Reflect.get(value, name), Reflect.get(restored, name), readsGetters, seen))
}

export const keepsContent = (value: unknown, restored: unknown): boolean => keeps(value, restored, true, new Set())
