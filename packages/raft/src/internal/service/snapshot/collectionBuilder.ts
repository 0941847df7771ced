/** Builds a collection from batches of decoded elements. */
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as SortedMap from "../../../SortedMap.ts"
import type { Key } from "../../sortedMap/keyOrder.ts"
import type { Kind } from "../codec/schema/shape.ts"

interface Collection {
  readonly add: (elements: ReadonlyArray<unknown>) => void
  readonly end: () => unknown
}

/** A map's codec returns key-value pairs. */
type AnyPair = readonly [unknown, unknown]

/** Creates an empty builder. */
export const collect = (kind: Kind): Collection => {
  switch (kind) {
    case "Array": {
      const array: Array<unknown> = []
      return { add: (elements) => elements.forEach((element) => array.push(element)), end: () => array }
    }
    case "HashMap": {
      let map: HashMap.HashMap<unknown, unknown> | undefined
      let isMutating = false
      const add = (elements: ReadonlyArray<unknown>) => {
        if (map === undefined) {
          map = HashMap.fromIterable(elements as ReadonlyArray<AnyPair>)
          return
        }
        // From the second batch on, entries are added by mutation, which is faster.
        if (!isMutating) map = HashMap.beginMutation(map)
        isMutating = true
        for (const element of elements) map = HashMap.set(map, ...(element as AnyPair))
      }
      return { add, end: () => map === undefined ? HashMap.empty() : isMutating ? HashMap.endMutation(map) : map }
    }
    case "SortedMap": {
      let map = SortedMap.empty<Key, unknown>()
      const add = (elements: ReadonlyArray<unknown>) => {
        for (const [key, value] of elements as ReadonlyArray<readonly [Key, unknown]>) {
          map = SortedMap.set(map, key, value)
        }
      }
      return { add, end: () => map }
    }
    case "HashSet": {
      let set = HashSet.empty<unknown>()
      const add = (elements: ReadonlyArray<unknown>) => {
        for (const element of elements) set = HashSet.add(set, element)
      }
      return { add, end: () => set }
    }
    case "ReadonlyMap": {
      const map = new Map<unknown, unknown>()
      return { add: (elements) => elements.forEach((element) => map.set(...(element as AnyPair))), end: () => map }
    }
    case "ReadonlySet": {
      const set = new Set<unknown>()
      return { add: (elements) => elements.forEach((element) => set.add(element)), end: () => set }
    }
  }
}

/** The number of elements in a collection that `collect` has built. */
export const sizeOf = (collection: unknown): number => {
  if (Array.isArray(collection)) return collection.length
  if (HashMap.isHashMap(collection)) return HashMap.size(collection)
  return HashSet.isHashSet(collection) ? HashSet.size(collection) : Number(Object(collection).size)
}
