/** Finds the elements of a collection that were not in its previous version, for the legacy rule. */
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Option from "effect/Option"
import type { Kind } from "../../schema/ast/shape.ts"
import { newMembers } from "../../sortedMap/arrayDiff.ts"
import { newEntries } from "../../sortedMap/mapDiff.ts"
import { empty, SortedMap } from "../../sortedMap/sortedMap.ts"
import { keyMapOf, newLeaves } from "../normalize/collectionDiff.ts"

/** A new element and the element it replaced, if known. Map elements are key-value pairs. */
type Change = readonly [before: unknown, after: unknown]

/** Returns the new elements of `after`, or undefined if it is not a collection of this kind. */
export const changesOf = (kind: Kind, before: unknown, after: unknown): Iterable<Change> | undefined => {
  switch (kind) {
    case "Array":
      return Array.isArray(after) ? newMembers(Array.isArray(before) ? before : [], after) : undefined
    case "HashMap":
      return HashMap.isHashMap(after) ? inHashMap(HashMap.isHashMap(before) ? before : undefined, after) : undefined
    case "HashSet":
      return HashSet.isHashSet(after) ? inHashSet(HashSet.isHashSet(before) ? before : undefined, after) : undefined
    case "SortedMap":
      return after instanceof SortedMap
        ? newEntries((before instanceof SortedMap ? before : empty()).root, after.root)
          .filter(([old, [, value]]) => old === undefined || !Object.is(old[1], value))
        : undefined
    case "ReadonlyMap":
      return after instanceof Map ? inMap(before instanceof Map ? before : new Map(), after) : undefined
    case "ReadonlySet":
      return after instanceof Set ? inSet(before instanceof Set ? before : new Set(), after) : undefined
  }
}

function* inMap(before: ReadonlyMap<unknown, unknown>, after: ReadonlyMap<unknown, unknown>): Generator<Change, void> {
  for (const [key, value] of after) {
    const old = before.get(key)
    if (old !== value || !before.has(key)) yield [[key, old], [key, value]]
  }
}

function* inSet(before: ReadonlySet<unknown>, after: ReadonlySet<unknown>): Generator<Change, void> {
  for (const member of after) if (!before.has(member)) yield [undefined, member]
}

type AnyMap = HashMap.HashMap<unknown, unknown>

const inHashMap = (before: AnyMap | undefined, after: AnyMap): ReadonlyArray<Change> => {
  const changes: Array<Change> = []
  for (const { key, replaced, value } of newLeaves(before, after)) {
    // If the entry moved within the tree, the old value must be looked up.
    const old = before === undefined || replaced !== undefined
      ? replaced?.value
      : Option.getOrUndefined(HashMap.get(before, key))
    if (old === undefined || old !== value) changes.push([[key, old], [key, value]])
  }
  return changes
}

type AnySet = HashSet.HashSet<unknown>

function* inHashSet(before: AnySet | undefined, after: AnySet): Generator<Change, void> {
  for (const { key: member } of newLeaves(keyMapOf(before), keyMapOf(after))) {
    if (before === undefined || !HashSet.has(before, member)) yield [undefined, member]
  }
}
