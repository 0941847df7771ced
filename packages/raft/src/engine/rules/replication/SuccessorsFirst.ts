/**
 * A member that cannot lead receives an entry only after the voters that can.
 *
 * A witness or a member with priority 0 never starts an election. If it were the only survivor with some entry, it
 * would reject every candidate. A witness also has no payloads, so a command that it helped to commit would be lost.
 *
 * The leader therefore holds an uncommitted entry back until its successors have stored it. A successor is an electable
 * follower that keeps up (`Progress.keepsUp`). A follower that fails delays commits by at most one election timeout,
 * and then is no successor until it has caught up. Snapshots are not held back, because they hold committed entries.
 */
import * as Log from "../../data/Log.ts"
import type { Index, NodeId } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import * as Progress from "../../data/Progress.ts"
import type { Candidate, Leader, State } from "../../data/State.ts"
import * as Roles from "../election/Roles.ts"

/**
 * A new leader's progress for a member. A follower is a successor before its first response, because a faster witness
 * would otherwise commit the term's first commands. A failover does not wait for the leader that failed.
 */
export const firstProgress = ({ log, now, predecessor }: State, id: NodeId): Progress.Progress => {
  const progress = Progress.begin(id, log.last, now)
  return id === predecessor ? progress : { ...progress, pace: Progress.caughtUp(log.last, now) }
}

/** Stops waiting for a follower that is reported down, until it has caught up again. */
export const onPeerDown = (state: State<Leader>, peer: NodeId | undefined): State<Leader> =>
  peer === undefined ? state : Roles.updateMember(state, peer, (progress) => ({ ...progress, pace: undefined }))

/** Records a report during an election. A leader that transfers leadership to shut down may be gone before it ends. */
export const onPeerDownAsCandidate = (state: State<Candidate>, peer: NodeId | undefined): State<Candidate> =>
  peer === undefined || state.predecessor !== undefined ? state : { ...state, predecessor: peer }

/** Whether entries are held back from the member. */
export const mustWait = ({ log }: State, id: NodeId): boolean => !Membership.mayLead(Log.membershipOf(log, id), id)

/** The electable followers that keep up. Outgoing voters count, because an incoming one may not know of its vote. */
const successors = ({ log, now, role, settings }: State<Leader>): ReadonlyArray<Progress.Progress> =>
  role.progress.filter((each) =>
    Membership.isElectable(Log.membership(log), each.id) && Progress.keepsUp(each, now, settings.electionTimeout)
  )

/** The successors that must still store the entry before it is sent to a member that cannot lead. */
export const awaitedFor = (state: State<Leader>, index: Index): ReadonlyArray<Progress.Progress> =>
  index <= state.commit ? [] : successors(state).filter(({ match }) => match < index)

/**
 * The last entry that is durable on some electable voter. Without a successor, that is normally the leader. A leader
 * with priority 0 does not count: once it had stepped down, no voter with its entries would start an election.
 */
const lastStored = ({ durability, id, log, role }: State<Leader>): Index => {
  const membership = Log.membership(log)
  const electable = membership.voters.filter((voter) => Membership.mayLead(membership, voter))
  return Math.max(
    0,
    ...electable.map((voter) => voter === id ? durability.durable : Progress.find(role.progress, voter)?.match ?? 0)
  )
}

/** The last entry that may be sent to a member. */
export const lastSendable = (state: State<Leader>, id: NodeId): Index =>
  mustWait(state, id)
    ? Math.min(lastStored(state), ...successors(state).map(({ match }) => Math.max(state.commit, match)))
    : state.log.last

/** When the leader next stops waiting for a successor, or infinity if it holds no entry back. */
export const deadline = (state: State<Leader>): number => {
  const { log, role, settings } = state
  let earliest = Number.POSITIVE_INFINITY
  for (const { id, next } of role.progress) {
    if (next > log.last || !mustWait(state, id)) continue
    for (const each of awaitedFor(state, next)) {
      earliest = Math.min(earliest, Progress.keepsUpUntil(each, settings.electionTimeout))
    }
  }
  return earliest
}
