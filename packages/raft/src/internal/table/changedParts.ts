/** Finds the parts of a sorted map or a table that differ between two versions. `standIn.ts` names the parts. */
import type { Key } from "../sortedMap/keyOrder.ts"
import { newEntries } from "../sortedMap/mapDiff.ts"
import type { SortedMap } from "../sortedMap/sortedMap.ts"
import { keyPart, prefixPart } from "../sortedMap/standIn.ts"
import { Table } from "./table.ts"
import { type Index, IndexError, positionsOf } from "./tableIndex.ts"

type AnyMap = SortedMap<Key, unknown>

/** Bounds the time of a comparison, which is not sliced. */
const maxRows = 8192

const indexesIn = (map: AnyMap): ReadonlyArray<Index> | undefined => map instanceof Table ? map.indexes : undefined

/** Returns the parts that hold a changed row before or after its change, or undefined if any part may have changed. */
export const changedParts = (before: AnyMap, after: AnyMap): ReadonlyArray<string> | undefined => {
  const indexes = indexesIn(after)
  if (indexesIn(before) !== indexes || Math.abs(before.size - after.size) > maxRows) return undefined
  const added = newEntries(before.root, after.root)
  if (added.length > maxRows) return undefined
  const parts: Array<string> = []
  const addPrefixes = (index: string | undefined, key: ReadonlyArray<Key>) => {
    for (let length = 1; length <= key.length; length++) parts.push(prefixPart(index, key.slice(0, length)))
  }
  try {
    for (const [, [key, row]] of [...added, ...newEntries(after.root, before.root)]) {
      parts.push(keyPart(key))
      if (typeof key === "object") addPrefixes(undefined, key)
      for (const index of indexes ?? []) {
        for (const position of positionsOf(index, key, row)) addPrefixes(index.name, position)
      }
    }
  } catch (error) {
    if (error instanceof IndexError) return undefined
    throw error
  }
  return parts
}
