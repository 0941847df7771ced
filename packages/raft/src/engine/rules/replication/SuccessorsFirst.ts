/**
 * A member that cannot lead, such as a witness, receives an entry only after the followers that can.
 */
import * as Log from "../../data/Log.ts"
import type { Index, NodeId } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import * as Progress from "../../data/Progress.ts"
import type { Leader, State } from "../../data/State.ts"
import * as Roles from "../election/Roles.ts"

/** Stops waiting for a follower that is reported down, until it has caught up again. */
export const onPeerDown = (state: State<Leader>, peer: NodeId | undefined): State<Leader> =>
  peer === undefined ? state : Roles.updateMember(state, peer, (progress) => ({ ...progress, pace: undefined }))

/**
 * The last index that may be sent to a member. A witness or a member with priority 0 never starts an election. If it
 * were the only survivor with some entry, it would reject every candidate and block all elections. The leader therefore
 * sends it an entry only after an electable voter has that entry on disk. An uncommitted entry also waits for every
 * electable follower that keeps up. That includes outgoing voters, because an incoming one may not know of its vote.
 */
export const lastSendable = (state: State<Leader>, id: NodeId): Index => {
  const { commit, durability, log, now, role, settings } = state
  const membership = Log.membership(log)
  if (Membership.mayLead(Log.membershipOf(log, id), id)) return log.last
  const electable = membership.voters.filter((voter) => Membership.mayLead(membership, voter))
  const stored = Math.max(
    0,
    ...electable.map((voter) =>
      voter === state.id ? durability.durable : Progress.find(role.progress, voter)?.match ?? 0
    )
  )
  if (settings.awaitsSuccessors !== true) return stored
  const successors = role.progress.filter((each) =>
    Membership.isElectable(membership, each.id) && Progress.keepsUp(each, now, settings.electionTimeout)
  )
  return Math.min(stored, ...successors.map(({ match }) => Math.max(commit, match)))
}
