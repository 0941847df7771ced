/**
 * Marks and detects an interrupted restore, for example after a power loss. A partly restored storage contains nothing
 * that a node needs, so the next restore replaces it.
 */
import { Membership, type State } from "effect-raft/engine"

/**
 * The placeholder membership of a storage until its restore finishes. It prevents the node from bootstrapping a cluster
 * or starting an election. A leader of the new cluster can still catch the node up.
 */
export const membership = Membership.make([{ id: "restoration was cut off", address: "" }])

export const matches = ({ hardState, log, snapshot }: State.Recovered): boolean =>
  hardState.term === 0 && log.last === 0 && snapshot === undefined
  && log.boundary.membership.members[0]?.id === membership.members[0]?.id
