/** Type guard for the collection types that a state may contain. */
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import { isSortedMap } from "../../../SortedMap.ts"

/** Testing for iterability is not enough: an `Option` is iterable and yields itself. */
export const isCollection = (value: object): value is Iterable<unknown> =>
  Array.isArray(value) || value instanceof Map || value instanceof Set || HashMap.isHashMap(value)
  || HashSet.isHashSet(value) || isSortedMap(value)
