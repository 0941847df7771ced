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

/** The fields of each restored object that were not empty before any getter ran. */
type Filled = Map<object, ReadonlyArray<string>>

const filledFieldsOf = (value: object): ReadonlyArray<string> =>
  Object.keys(value).filter((name) => !isEmpty(Reflect.get(value, name)))

/** A getter may also fill the caches of the instances that its own instance holds. */
const noteFilled = (value: unknown, filled: Filled): void => {
  if (!isObject(value) || filled.has(value) || Equal.isEqual(value) || ArrayBuffer.isView(value)) return
  if (!isObject(primitiveOf(value))) return
  const entries = entriesOf(value)
  const fields = entries === undefined ? filledFieldsOf(value) : []
  filled.set(value, fields)
  for (const part of entries ?? fields.map((name): unknown => Reflect.get(value, name))) noteFilled(part, filled)
}

interface Walk {
  readonly filled: Filled
  readonly readsGetters: boolean
  readonly seen: Set<object>
}

/** A getter shows private fields. A second reading reveals whether it depends on something else, such as the clock. */
const keepsGetter = (value: object, restored: object, name: PropertyKey, filled: Filled): boolean =>
  tryOr(() => {
    const [first, own, second] = [restored, value, restored].map((each): unknown => Reflect.get(each, name))
    // A getter may return a new instance of its own class, so the getters of its result are not read.
    const matches = (result: unknown) => keeps(result, first, { filled, readsGetters: false, seen: new Set() })
    return matches(own) || !matches(second)
  }, true)

const keeps = (value: unknown, restored: unknown, walk: Walk): boolean => {
  if (value === restored || isEmpty(restored) || typeof restored === "function") return true
  const primitive = primitiveOf(restored)
  if (!isObject(primitive)) return Equal.equals(primitiveOf(value), primitive)
  if (!isObject(value) || !isObject(restored)) return false
  if (Equal.isEqual(restored) || ArrayBuffer.isView(restored)) return Equal.equals(value, restored)
  if (walk.seen.has(restored)) return true
  walk.seen.add(restored)
  const entries = entriesOf(restored)
  if (entries !== undefined) {
    const own = entriesOf(value)
    return own?.length === entries.length && entries.every((each, at) => keeps(own[at], each, walk))
  }
  // The getters fill caches, so the fields are selected before they run, and compared afterwards.
  const fields = walk.filled.get(restored) ?? filledFieldsOf(restored)
  const getters = walk.readsGetters ? gettersOf(Reflect.getPrototypeOf(restored)) : []
  return getters.every((name) => keepsGetter(value, restored, name, walk.filled))
    && fields.every((name) => keeps(Reflect.get(value, name), Reflect.get(restored, name), walk))
}

export const keepsContent = (value: unknown, restored: unknown): boolean => {
  const filled: Filled = new Map()
  noteFilled(restored, filled)
  return keeps(value, restored, { filled, readsGetters: true, seen: new Set() })
}
