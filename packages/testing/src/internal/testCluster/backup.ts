/** Backs up an in-memory node, and restores the backup onto the disks of a new cluster. */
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

/** Creates the disk of one member. `number` is unique to each restore. */
export const restore = (
  { bytes, snapshot }: Backup,
  cluster: string,
  number: number,
  ids: ReadonlyArray<string>,
  node: string
): MemoryStorage.MemoryDisk => {
  const { index, membership: { format }, term } = snapshot
  const incarnationOf = (id: string) => 1_000_000 * number + ids.indexOf(id) + 1
  const initial = Membership.make(ids.map((id) => ({ id, address: id })))
  const membership = {
    ...Membership.record(initial, incarnationOf),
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
