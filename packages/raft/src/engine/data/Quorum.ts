/**
 * What a majority has reached. Votes, commitment, reads and check-quorum all use the same median.
 *
 * In a joint membership a decision needs a majority of the old voters and one of the new (§4.3). Nodes that do not vote
 * never count.
 */
import { membership as membershipOf } from "./Log.ts"
import type { NodeId } from "./LogPosition.ts"
import type { Membership } from "./membership/Membership.ts"
import * as Progress from "./Progress.ts"
import type { Leader, State } from "./State.ts"

/** The highest value that more than half of them have reached. */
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

/** The highest value that a majority has reached; minus infinity when there are no voters. */
export const reached = (membership: Membership, valueOf: (id: NodeId) => number): number => {
  const incoming = median(membership.voters, valueOf)
  return membership.outgoing.length === 0 ? incoming : Math.min(incoming, median(membership.outgoing, valueOf))
}

/** The highest value that a majority has reached, as far as the leader knows. Its own value is `own`. */
export const reachedByOthers = (
  { id, log, role }: State<Leader>,
  own: number,
  valueOf: (progress: Progress.Progress | undefined) => number
): number => reached(membershipOf(log), (voter) => voter === id ? own : valueOf(Progress.find(role.progress, voter)))

/** Whether `granted` contains a majority. */
export const isMajority = (membership: Membership, granted: ReadonlyArray<NodeId>): boolean =>
  reached(membership, (id) => (granted.includes(id) ? 1 : 0)) === 1
