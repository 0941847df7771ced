/**
 * Repairs the indexes of a row that a handler has edited in place. A new row is mutable until its handler returns, and
 * every row is while an entry from below feature level 5 replays.
 *
 * A row that was mutated no longer yields the positions at which the indexes hold it. A checksum of those positions
 * reveals that. It lies beside the row, in the leaf that a write copies anyway. From its first mutated row on, a table
 * records the positions themselves, so that only one repair needs a scan. Both kinds of record give the same results,
 * because a restore returns a single member to checksums.
 */
import * as Btree from "../sortedMap/btree.ts"
import * as BulkLoad from "../sortedMap/bulkLoad.ts"
import { endOf, type Key, textOf } from "../sortedMap/keyOrder.ts"
import { checksumOf, type IndexSet, move, type Placement } from "./indexSet.ts"
import { IndexWalk } from "./indexWalk.ts"
import type * as TableIndex from "./tableIndex.ts"

/** Reads the placements from the indexes, because further rows may have been mutated. */
const placementsIn = <K extends Key, V>({ rows, trees }: IndexSet<K, V>): Btree.Node<K, Placement> => {
  const byIndex = trees.map(({ tree }) => {
    const byRow = new Map<string, Array<TableIndex.Position>>()
    for (const walk = new IndexWalk(tree, { from: [], to: endOf([]), isBackwards: false }); walk.advance();) {
      const id = textOf(walk.primaryKey)
      const positions = byRow.get(id)
      if (positions === undefined) byRow.set(id, [walk.position])
      else positions.push(walk.position)
    }
    return byRow
  })
  return BulkLoad.withValues(rows, (key) => {
    const id = textOf(key)
    return byIndex.map((byRow) => byRow.get(id) ?? [])
  })
}

/** Checks whether a stored row yields another placement than when it was indexed. */
export const detectMutation = <K extends Key, V>(
  { placements }: IndexSet<K, V>,
  { checksum, key }: Btree.Stored<K, V>,
  actual: Placement
): boolean => {
  const recorded = placements && Btree.find(placements, key)?.[1]
  return (recorded === undefined ? checksum : checksumOf(recorded)) !== checksumOf(actual)
}

/**
 * Moves a mutated row to the placement that it yields now. The table's other versions become stale, and rebuild their
 * indexes if they are read again, as the previous state is after a failed command.
 */
export const repair = <K extends Key, V>(set: IndexSet<K, V>, key: K, actual: Placement): IndexSet<K, V> => {
  const placements = set.placements ?? placementsIn(set)
  set.lineage.isStale = true
  const from = Btree.find(placements, key)?.[1]
  return move({ ...set, placements, lineage: { isStale: false } }, set.rows, key, from, actual)
}
