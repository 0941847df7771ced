/** Builds all indexes of a table while its rows arrive, so that each row is read while it is in the CPU's cache. */
import type * as Btree from "../sortedMap/btree.ts"
import type { Steps } from "../sortedMap/bulkLoad.ts"
import type { Key } from "../sortedMap/keyOrder.ts"
import { addPositions } from "./indexChecksum.ts"
import * as IndexSet from "./indexSet.ts"
import * as TableIndex from "./tableIndex.ts"

export class OnePassIndexes {
  private readonly builders: Array<TableIndex.Builder>
  private readonly checksums: Array<number> = []

  constructor(indexes: ReadonlyArray<TableIndex.Index>) {
    this.builders = indexes.map((index) => new TableIndex.Builder(index))
  }

  /** The keys must ascend. Returns the number of the row's positions, and throws if an index function fails. */
  add(key: Key, row: unknown): number {
    let checksum = 0
    let count = 0
    for (const builder of this.builders) {
      const positions = builder.add(key, row)
      checksum = addPositions(checksum, positions)
      count += positions.length
    }
    this.checksums.push(checksum)
    return count
  }

  /** `rows` holds exactly the added rows. */
  *finish<K extends Key, V>(rows: Btree.Node<K, V>): Steps<IndexSet.IndexSet<K, V>> {
    const trees = []
    // Each builder is released as soon as its tree exists, which lowers the peak memory.
    for (let next = this.builders.shift(); next !== undefined; next = this.builders.shift()) {
      trees.push({ index: next.index, tree: yield* next.finish() })
    }
    return yield* IndexSet.fromTrees(trees, rows, this.checksums)
  }
}
