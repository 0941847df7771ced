/**
 * The disk IDs of removed members. A node ID stays bound to its disk after a removal.
 *
 * Suppose that n3 is removed while n2 is offline, and a node with an empty disk then takes the ID n3. If n2 never
 * learned the old disk's ID, it mistakes the new node for the old one. The new node has none of the old votes or
 * entries, so it and n2 could elect a leader that lacks acknowledged commands.
 *
 * From feature level 2 on, each membership lists the removed members. Below it, compaction discards their disk IDs.
 */
import * as Log from "../Log.ts"
import type { NodeId } from "../LogPosition.ts"
import * as FeatureLevel from "./FeatureLevel.ts"
import { find, type Membership, reachable, record } from "./Membership.ts"

/** A membership lists at most this many removed members, and drops the oldest first. */
export const maxRemoved = 64

type Seen = (id: NodeId) => number | undefined

/** The disk IDs of all current and former members that the log shows, in the order of their last membership. */
const disksIn = ({ boundary, memberships }: Log.Log, seen?: Seen): ReadonlyMap<NodeId, number> => {
  const disks = new Map<NodeId, number>()
  for (const { membership } of [boundary, ...memberships]) {
    for (const { id, incarnation = seen?.(id) } of [...membership.removed ?? [], ...reachable(membership)]) {
      if (incarnation === undefined) continue
      disks.delete(id)
      disks.set(id, incarnation)
    }
  }
  return disks
}

/** The disk ID of a removed member. Undefined for any other node, and for a member that never reached a leader. */
export const diskOf = (log: Log.Log, id: NodeId): number | undefined =>
  find(Log.membership(log), id) === undefined ? disksIn(log).get(id) : undefined

/**
 * Completes the membership that a leader appends to `log`: lists the removed members, and binds a returning member to
 * its disk. `seen` returns the disk IDs that the leader may not have recorded yet.
 */
export const carryOver = (log: Log.Log, next: Membership, seen: Seen): Membership => {
  if (FeatureLevel.of(next) < 2) return next
  const { removed: _, ...bound } = record(next, (id) => diskOf(log, id))
  const removed = [...disksIn(log, seen)]
    .flatMap(([id, incarnation]) => find(next, id) === undefined ? [{ id, incarnation }] : [])
    .slice(-maxRemoved)
  return removed.length === 0 ? bound : { ...bound, removed }
}
