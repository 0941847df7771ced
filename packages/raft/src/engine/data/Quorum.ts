/**
 * Quorum arithmetic. Elections, commits, reads and check-quorum all use the same median.
 *
 * A joint configuration needs a majority of both the old and the new voters (§4.3). Learners never count.
 *
 * @stability experimental
 */
import { membership as membershipOf } from "./Log.ts"
import type { NodeId } from "./LogPosition.ts"
import type { Membership } from "./membership/Membership.ts"
import * as Progress from "./Progress.ts"
import type { Leader, State } from "./State.ts"

/** The highest value that more than half of the voters have reached. */
const median = (voters: ReadonlyArray<NodeId>, valueOf: (id: NodeId) => number): number => {
  const values = voters.map(valueOf)
  let highest = Number.NEGATIVE_INFINITY
  for (const value of values) {
    if (value <= highest) continue
    let reached = 0
    for (const other of values) if (other >= value) reached++
    if (2 * reached > voters.length) highest = value
  }
  return highest
}

/** The highest value that a quorum has reached, or minus infinity if there are no voters. */
export const reached = (membership: Membership, valueOf: (id: NodeId) => number): number => {
  const incoming = median(membership.voters, valueOf)
  return membership.outgoing.length === 0 ? incoming : Math.min(incoming, median(membership.outgoing, valueOf))
}

/** Like `reached`, on the leader. `own` is the leader's value, and `valueOf` gives each other voter's value. */
export const reachedByOthers = (
  { id, log, role }: State<Leader>,
  own: number,
  valueOf: (progress: Progress.Progress | undefined) => number
): number => reached(membershipOf(log), (voter) => voter === id ? own : valueOf(Progress.find(role.progress, voter)))

/** Whether `granted` contains a quorum. */
export const isMajority = (membership: Membership, granted: ReadonlyArray<NodeId>): boolean =>
  reached(membership, (id) => (granted.includes(id) ? 1 : 0)) === 1
