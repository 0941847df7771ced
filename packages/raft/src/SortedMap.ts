/**
 * An immutable map whose entries are in the order of their keys: for what is due next, a leaderboard, a queue by time.
 *
 * Each change returns a new map, which shares nearly all of its memory with the old one. To set, find or remove an
 * entry, also the first or the last one, takes a time that grows with the logarithm of the size.
 *
 * **Example** (What is due next)
 *
 * ```ts
 * const tasks = SortedMap.make([[300, "b"], "send"], [[100, "a"], "print"])
 * SortedMap.first(tasks) // Option.some([[100, "a"], "print"])
 * ```
 *
 * @since 0.1.0
 */
import { dual } from "effect/Function"
import * as Option from "effect/Option"
import * as Btree from "./internal/sortedMap/btree.ts"
import type * as KeyOrder from "./internal/sortedMap/keyOrder.ts"
import type { SortedMap } from "./internal/sortedMap/sortedMap.ts"
import * as Sorted from "./internal/sortedMap/sortedMap.ts"

/**
 * A number, a text, a boolean, a `bigint`, or an array of these. Texts are compared by their UTF-16 code units, as `<`
 * does. Arrays are compared member by member, so `[time, name]` sorts by time, and by name where the times are the
 * same.
 *
 * @category models
 * @since 0.1.0
 */
export type Key = KeyOrder.Key

export type {
  /**
   * Two maps are equal if they have equal entries.
   *
   * @category models
   * @since 0.1.0
   */
  SortedMap
} from "./internal/sortedMap/sortedMap.ts"

/**
 * Which entries to visit: those from the key `from` on, up to but not including `to`. Both may be the beginning of an
 * array: `[time]` comes before all keys `[time, name]`. With `isBackwards` the same entries come in the opposite order,
 * so `from` is still the smaller key.
 *
 * @category models
 * @since 0.1.0
 */
export type Range = Sorted.Range

/**
 * @category guards
 * @since 0.1.0
 */
export const isSortedMap = (value: unknown): value is SortedMap<Key, unknown> => value instanceof Sorted.SortedMap

/**
 * The schema of a sorted map, for states, payloads and replies. Its JSON is an array of pairs.
 *
 * @category schemas
 * @since 0.1.0
 */
export const schema = Sorted.schema

/**
 * @category constructors
 * @since 0.1.0
 */
export const empty: <K extends Key = never, V = never>() => SortedMap<K, V> = Sorted.empty

/**
 * @category constructors
 * @since 0.1.0
 */
export const fromIterable: <K extends Key, V>(entries: Iterable<readonly [K, V]>) => SortedMap<K, V> =
  Sorted.fromIterable

/**
 * @category constructors
 * @since 0.1.0
 */
export const make = <K extends Key, V>(...entries: ReadonlyArray<readonly [K, V]>): SortedMap<K, V> =>
  fromIterable(entries)

/**
 * @category getters
 * @since 0.1.0
 */
export const size = <K extends Key, V>(self: SortedMap<K, V>): number => self.size

/**
 * @category getters
 * @since 0.1.0
 */
export const isEmpty = <K extends Key, V>(self: SortedMap<K, V>): boolean => self.size === 0

/**
 * @category getters
 * @since 0.1.0
 */
export const get: {
  <K extends Key>(key: K): <V>(self: SortedMap<K, V>) => Option.Option<V>
  <K extends Key, V>(self: SortedMap<K, V>, key: K): Option.Option<V>
} = dual(2, <K extends Key, V>({ root }: SortedMap<K, V>, key: K): Option.Option<V> => {
  const { keys, values } = Btree.leafFor(root, key)
  const place = Btree.countBefore(keys, key)
  return Btree.isAt(keys, place, key) ? Option.some(values[place] as V) : Option.none()
})

/**
 * @category getters
 * @since 0.1.0
 */
export const has: {
  <K extends Key>(key: K): <V>(self: SortedMap<K, V>) => boolean
  <K extends Key, V>(self: SortedMap<K, V>, key: K): boolean
} = dual(2, <K extends Key, V>(self: SortedMap<K, V>, key: K): boolean => Option.isSome(get(self, key)))

/**
 * Returns the entry with the smallest key.
 *
 * @category getters
 * @since 0.1.0
 */
export const first = <K extends Key, V>(self: SortedMap<K, V>): Option.Option<[K, V]> => next(range(self))

/**
 * Returns the entry with the greatest key.
 *
 * @category getters
 * @since 0.1.0
 */
export const last = <K extends Key, V>(self: SortedMap<K, V>): Option.Option<[K, V]> =>
  next(range(self, { isBackwards: true }))

const next = <A>(entries: IterableIterator<A>): Option.Option<A> => {
  const { done, value } = entries.next()
  return done === true ? Option.none() : Option.some(value)
}

/**
 * Visits the entries of a range in order. It takes them from the map one by one, so the caller can stop at any time.
 *
 * **Example** (The best three)
 *
 * ```ts
 * Iterable.take(SortedMap.range(players, { isBackwards: true }), 3)
 * ```
 *
 * @category getters
 * @since 0.1.0
 */
export const range = <K extends Key, V>(self: SortedMap<K, V>, range: Range = {}): IterableIterator<[K, V]> =>
  Sorted.within(self, range)

/**
 * Returns how many keys come before `key`: the place of a player among all.
 *
 * @category getters
 * @since 0.1.0
 */
export const countBefore: {
  (key: Key): <K extends Key, V>(self: SortedMap<K, V>) => number
  <K extends Key, V>(self: SortedMap<K, V>, key: Key): number
} = dual(2, <K extends Key, V>({ root }: SortedMap<K, V>, key: Key): number => Btree.rankOf(root, key))

/**
 * Adds an entry, or replaces the one with the same key.
 *
 * @category transforming
 * @since 0.1.0
 */
export const set: {
  <K extends Key, V>(key: K, value: V): (self: SortedMap<K, V>) => SortedMap<K, V>
  <K extends Key, V>(self: SortedMap<K, V>, key: K, value: V): SortedMap<K, V>
} = dual(
  3,
  <K extends Key, V>(self: SortedMap<K, V>, key: K, value: V): SortedMap<K, V> =>
    withRoot(self, Btree.set(self.root, key, value))
)

/**
 * @category transforming
 * @since 0.1.0
 */
export const remove: {
  <K extends Key>(key: K): <V>(self: SortedMap<K, V>) => SortedMap<K, V>
  <K extends Key, V>(self: SortedMap<K, V>, key: K): SortedMap<K, V>
} = dual(
  2,
  <K extends Key, V>(self: SortedMap<K, V>, key: K): SortedMap<K, V> => withRoot(self, Btree.remove(self.root, key))
)

const withRoot = <K extends Key, V>(self: SortedMap<K, V>, root: Btree.Node<K, V>): SortedMap<K, V> =>
  root === self.root ? self : new Sorted.SortedMap(root)
