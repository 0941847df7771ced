/**
 * The indexes of one version of a table, and a record of where each row was indexed.
 *
 * A row that was mutated no longer yields the positions at which the indexes hold it. A checksum of those positions
 * reveals that. From its first mutated row on, a table records the positions themselves, so that only one repair needs
 * a scan. Both kinds of record give the same results, because a restore returns a single member to checksums.
 */
import * as PackageCopies from "../../shared/PackageCopies.ts"
import { withoutPauses } from "../primitives/withoutPauses.ts"
import * as Btree from "./btree.ts"
import * as BulkLoad from "./bulkLoad.ts"
import { addPositions } from "./indexChecksum.ts"
import { compare, isSame, type Key, textOf } from "./keyOrder.ts"
import type { SortedMap } from "./sortedMap.ts"
import * as TableIndex from "./tableIndex.ts"
import { Walk } from "./walk.ts"

/** The positions of a row in each index. */
export type Placement = ReadonlyArray<ReadonlyArray<TableIndex.Position>>

export type Trees<K> = ReadonlyArray<{ readonly index: TableIndex.Index; readonly tree: TableIndex.Tree<K> }>

export interface IndexSet<K> {
  readonly trees: Trees<K>
  /** The placement of each row, or its checksum. */
  readonly records: Btree.Node<K, Placement | number>
  /** The row that was moved last. Normalization replaces it with a copy next, which then needs no search. */
  readonly last?: { readonly key: K; readonly placement: Placement | undefined }
  /** Shared by the versions that derive from one build or repair, because they also share their rows. */
  readonly lineage: { readonly recordsPlacements: boolean; isStale: boolean }
}

/** A handler calls the table itself, so no result can report a mutation to the node. */
const mutations = PackageCopies.stateOf(globalThis, "mutatedRows", () => ({ count: 0 }))

/** The number of mutated rows that the tables of this process have detected. */
export const mutationCount = (): number => mutations.count

const everything = { from: undefined, to: undefined, isBackwards: false }

const checksumOf = (record: Placement | number): number =>
  typeof record === "number" ? record : record.reduce(addPositions, 0)

export function* build<K extends Key>(
  indexes: ReadonlyArray<TableIndex.Index>,
  rows: SortedMap<K, unknown>
): BulkLoad.Steps<IndexSet<K>> {
  const sums = new Int32Array(rows.size)
  const trees = []
  for (const index of indexes) {
    const tree = yield* TableIndex.build(index, rows, (positions, rank) => {
      sums[rank] = addPositions(sums[rank] ?? 0, positions)
    })
    trees.push({ index, tree })
  }
  const records = yield* BulkLoad.withValues(rows.root, (_, rank) => sums[rank] ?? 0)
  return { trees, records, lineage: { recordsPlacements: false, isStale: false } }
}

/** Moves a row in every index. `from` is undefined for a new row, and `to` for a removed row. */
export const move = <K extends Key>(
  set: IndexSet<K>,
  key: K,
  from: Placement | undefined,
  to: Placement | undefined
): IndexSet<K> => {
  if (isSame(from, to)) return set
  const { lineage, records, trees } = set
  return {
    trees: trees.map(({ index, tree }, at) => ({
      index,
      tree: TableIndex.move(index, tree, key, from?.[at] ?? [], to?.[at] ?? [])
    })),
    records: to === undefined
      ? Btree.remove(records, key)
      : Btree.set(records, key, lineage.recordsPlacements ? to : checksumOf(to)),
    last: { key, placement: to },
    lineage
  }
}

/**
 * Removes the rows with these distinct keys, in one scan. `isRemoved` tests for one of those keys, and `rest` has the
 * remaining rows.
 */
export const withoutAll = <K extends Key>(
  { lineage, records, trees }: IndexSet<K>,
  keys: ReadonlyArray<K>,
  isRemoved: (key: K) => boolean,
  rest: Btree.Node<K, unknown>
): IndexSet<K> => {
  // The lookups take most of the time. The index that has supplied the keys starts with them, and needs none.
  const restOf = ({ isMultiKey }: TableIndex.Index, tree: TableIndex.Tree<K>) => {
    if (isMultiKey) return BulkLoad.filter(tree, (_, key) => !isRemoved(key))
    let removed = 0
    return BulkLoad.filter(tree, (_, key) => {
      const isKept = removed === keys.length || (key !== keys[removed] && !isRemoved(key))
      if (!isKept) removed++
      return isKept
    })
  }
  const kept = new Walk(rest, everything)
  let hasNext = kept.advance()
  return {
    trees: trees.map(({ index, tree }) => ({ index, tree: restOf(index, tree) })),
    records: BulkLoad.filter(records, (key) => {
      const isKept = hasNext && compare(key, kept.key) === 0
      if (isKept) hasNext = kept.advance()
      return isKept
    }),
    lineage
  }
}

/** Reads the placements from the indexes, because further rows may have been mutated. */
const placementsIn = <K extends Key>({ records, trees }: IndexSet<K>): Btree.Node<K, Placement> => {
  const byIndex = trees.map(({ tree }) => {
    const byRow = new Map<string, Array<TableIndex.Position>>()
    for (const walk = new Walk(tree, everything); walk.advance();) {
      const id = textOf(walk.value)
      const positions = byRow.get(id)
      if (positions === undefined) byRow.set(id, [walk.key])
      else positions.push(walk.key)
    }
    return byRow
  })
  return withoutPauses(BulkLoad.withValues(records, (key) => {
    const id = textOf(key)
    return byIndex.map((byRow) => byRow.get(id) ?? [])
  }))
}

/** Checks whether a stored row yields another placement than when it was indexed, and counts it if so. */
export const detectMutation = <K extends Key>({ last, records }: IndexSet<K>, key: K, actual: Placement): boolean => {
  if (last?.key === key && isSame(last.placement, actual)) return false
  const isMutated = checksumOf(Btree.find(records, key)?.[1] ?? actual) !== checksumOf(actual)
  if (isMutated) mutations.count++
  return isMutated
}

/**
 * Moves a mutated row to the placement that it yields now. The table's other versions become stale, and rebuild their
 * indexes if they are read again, as the previous state is after a failed command.
 */
export const repair = <K extends Key>(set: IndexSet<K>, key: K, actual: Placement): IndexSet<K> => {
  const record = Btree.find(set.records, key)?.[1]
  if (typeof record === "number") return repair({ ...set, records: placementsIn(set) }, key, actual)
  set.lineage.isStale = true
  return move({ ...set, lineage: { recordsPlacements: true, isStale: false } }, key, record, actual)
}
