/**
 * A storage whose restoration was interrupted, for instance by a power cut. It contains nothing that a node needs, so
 * the next restoration replaces it.
 */
import { Membership, type State } from "effect-raft/engine"

/**
 * The membership of a storage until its restoration is finished. With it a node neither founds a cluster nor stands for
 * election. A leader of the new cluster can still bring it up to date.
 */
export const membership = Membership.make([{ id: "restoration was cut off", address: "" }])

/** Whether the storage contains an interrupted restoration and nothing else. */
export const isIn = ({ hardState, log, snapshot }: State.Recovered): boolean =>
  hardState.term === 0 && log.last === 0 && snapshot === undefined
  && log.boundary.membership.members[0]?.id === membership.members[0]?.id
