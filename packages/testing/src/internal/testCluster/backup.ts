/** A backup of a node in memory, and the disks of a new cluster that is restored from it. */
import { type Log, Membership } from "effect-raft/engine"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Recovery from "effect-raft/Recovery"

export interface Backup {
  readonly snapshot: Log.Snapshot
  readonly bytes: ReadonlyArray<Uint8Array>
}

/** Reads the current snapshot of a disk. */
export const read = ({ recovered: { snapshot }, snapshot: bytes }: MemoryStorage.MemoryDisk): Backup | undefined =>
  snapshot && { snapshot, bytes }

/** Makes the disk of one member. `number` differs for each restoration. */
export const restore = (
  { bytes, snapshot }: Backup,
  cluster: string,
  number: number,
  ids: ReadonlyArray<string>,
  node: string
): MemoryStorage.MemoryDisk => {
  const { index, membership: { format }, term } = snapshot
  const incarnationOf = (id: string) => 1_000_000 * number + ids.indexOf(id) + 1
  const founding = Membership.make(ids.map((id) => ({ id, address: id })))
  const membership = {
    ...Membership.record(founding, incarnationOf),
    ...(format !== undefined && { format, origin: 1_000_000 + number })
  }
  const recovered = Recovery.after(Recovery.fresh, {
    hardState: { term, votedFor: undefined },
    truncateAfter: undefined,
    entries: undefined,
    boundary: { index, term, membership },
    snapshot: { ...snapshot, membership }
  })
  const identity = { cluster, node, incarnation: incarnationOf(node) }
  return { ...MemoryStorage.makeDisk(), identity, recovered, snapshot: bytes }
}
