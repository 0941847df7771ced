/**
 * Builds a `SortedMap` or a `Table` from batches of decoded entries.
 *
 * A snapshot lists the entries in ascending order, so each one enters the tree and the indexes when it arrives. Entries
 * in another order, such as those of a former `HashMap`, are sorted and indexed at the end.
 */
import * as BulkLoad from "../../sortedMap/bulkLoad.ts"
import { compare, type Key } from "../../sortedMap/keyOrder.ts"
import { SortedMap } from "../../sortedMap/sortedMap.ts"
import { OnePassIndexes } from "../../table/onePassIndexes.ts"
import { Table } from "../../table/table.ts"
import type { Index } from "../../table/tableIndex.ts"

export interface SortedTarget {
  /** Set if the map is a table. */
  readonly indexes?: ReadonlyArray<Index> | undefined
  /** See `lossless/validMaps.ts`. */
  readonly validMaps?: { check(map: SortedMap<Key, unknown>): BulkLoad.Steps<void> }
}

export type SortedEntry = BulkLoad.Entry<Key, unknown>

export class SortedCollection {
  private readonly target: SortedTarget
  private readonly ascending = new BulkLoad.TreeBuilder<Key, unknown>()
  private lastKey: Key | undefined
  /** The first entry whose key did not ascend, and all later ones. */
  private readonly unsorted: Array<SortedEntry> = []
  /** Undefined if the map is not a table, or if its indexes must be built at the end. */
  private onePass: OnePassIndexes | undefined

  constructor(target: SortedTarget) {
    this.target = target
    this.onePass = target.indexes && new OnePassIndexes(target.indexes)
  }

  /** Pauses if the entries have many positions in the indexes. */
  *add(entries: ReadonlyArray<SortedEntry>): BulkLoad.Steps<void> {
    let positions = 0
    for (const entry of entries) {
      if (positions >= BulkLoad.stepSize) {
        positions = 0
        yield "pause"
      }
      const key = entry[0]
      if (this.unsorted.length === 0 && (this.lastKey === undefined || compare(this.lastKey, key) < 0)) {
        positions += this.append(key, entry[1])
      } else {
        this.unsorted.push(entry)
        this.onePass = undefined
      }
    }
  }

  *finish(): BulkLoad.Steps<SortedMap<Key, unknown>> {
    const { indexes, validMaps } = this.target
    const root = this.unsorted.length === 0 ? this.ascending.end() : yield* BulkLoad.load(yield* this.allEntries())
    const indexed = this.onePass && (yield* this.onePass.finish(root))
    const map = indexes === undefined ? new SortedMap(root) : new Table(root, indexes, indexed)
    if (validMaps !== undefined) yield* validMaps.check(map)
    if (map instanceof Table && indexed === undefined) yield* map.buildIndexes()
    return map
  }

  /** Returns the number of positions that it has indexed. */
  private append(key: Key, value: unknown): number {
    this.ascending.add(key, value)
    this.lastKey = key
    try {
      return this.onePass?.add(key, value) ?? 0
    } catch {
      // A later entry may still replace this row. If none does, `finish` meets the error again.
      this.onePass = undefined
      return 0
    }
  }

  private *allEntries(): BulkLoad.Steps<ReadonlyArray<SortedEntry>> {
    const all: Array<SortedEntry> = []
    for (const entries of [new SortedMap(this.ascending.end()), this.unsorted]) {
      for (const entry of entries) if (all.push(entry) % BulkLoad.stepSize === 0) yield "pause"
    }
    return all
  }
}
