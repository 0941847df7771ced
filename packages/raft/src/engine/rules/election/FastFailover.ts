/**
 * Fast failover: an election without the election timeout, after a hint that the leader's process has died.
 *
 * A follower whose leader is reported down (`Timer.peerDown`) marks the leader as suspect. The follower first waits out
 * any lease promise (its promise to reject candidates for an election timeout). It then grants pre-votes and starts its
 * own pre-vote. The hint may be wrong, so a quorum must suspect the leader before any term changes.
 *
 * The followers receive the hint at the same time. To avoid a split vote, each starts its pre-vote in its own time
 * slot, ordered by priority and then by ID. If a follower's log is too short to win, the next follower tries one slot
 * later.
 */
import * as Log from "../../data/Log.ts"
import type { NodeId } from "../../data/LogPosition.ts"
import * as LogPosition from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { RequestPreVote } from "../../data/Message.ts"
import type { Follower, State } from "../../data/State.ts"
import * as Roles from "./Roles.ts"
import * as Successor from "./Successor.ts"

const slotsPerHeartbeat = 15

const slotLength = ({ settings }: State): number => settings.heartbeatInterval / slotsPerHeartbeat

/** The voters that could replace the suspected leader. */
const contenders = ({ log, suspect }: State): ReadonlyArray<NodeId> => {
  const membership = Log.membership(log)
  return membership.voters.filter((id) => id !== suspect && Membership.mayLead(membership, id))
}

/** Whether `one` has an earlier slot than `other`. */
const precedes = ({ log }: State, one: NodeId, other: NodeId): boolean => {
  const membership = Log.membership(log)
  const difference = Membership.priority(membership, one) - Membership.priority(membership, other)
  return difference === 0 ? one < other : difference > 0
}

/**
 * The delay until this node's slot. Voters reject a pre-vote that arrives before the hint. This node therefore waits a
 * whole heartbeat interval for each contender with a higher priority, which gives that contender time to retry.
 */
const slotDelay = (state: State): number => {
  const membership = Log.membership(state.log)
  const own = Membership.priority(membership, state.id)
  const slots = contenders(state).filter((id) => precedes(state, id, state.id))
    .reduce((sum, id) => sum + (Membership.priority(membership, id) > own ? slotsPerHeartbeat : 1), 0)
  return slots * slotLength(state)
}

/**
 * Whether this node uses slots instead of the election timer. Slots stay in use for two election timeouts, to outlast
 * other voters' lease promises. A node that could not serve as leader (`Successor.obstacleOf`) gets no slot.
 */
export const usesSlots = (state: State): boolean =>
  state.suspect !== undefined && state.now < state.heardLeaderAt + 2 * Roles.electionTimeoutOf(state)
  && contenders(state).includes(state.id) && Successor.obstacleOf(state) === undefined

/** Suspects the leader if it is reported down, and shortens the election deadline to this node's slot. */
export const onPeerDown = (state: State<Follower>, peer: NodeId): State => {
  if (peer !== state.leader) return state
  const suspecting = { ...state, leader: undefined, suspect: peer }
  if (!usesSlots(suspecting)) return suspecting
  const promiseEnd = Roles.promisedAt(state) + Roles.electionTimeoutOf(state)
  const slot = Math.max(state.now, promiseEnd) + slotDelay(suspecting)
  return { ...suspecting, electionDeadline: Math.min(state.electionDeadline, slot) }
}

/** Schedules the retry of a pre-vote, after every other contender has had a slot. */
export const awaitNextSlot = (state: State): State =>
  usesSlots(state) ? { ...state, electionDeadline: state.now + contenders(state).length * slotLength(state) } : state

/**
 * Delays this node's next slot after granting a pre-vote, to give the requester time to fsync and request votes.
 * If two nodes run pre-votes concurrently, a node with a shorter log or a later slot abandons its attempt.
 */
export const yieldTo = (state: State, { from, last }: RequestPreVote): State => {
  if (!usesSlots(state)) return state
  const abandons = precedes(state, from, state.id) || !LogPosition.isUpToDate(Log.lastPosition(state.log), last)
  const electionDeadline = state.now + state.settings.heartbeatInterval + slotDelay(state)
  return { ...state, role: abandons ? Roles.follower : state.role, electionDeadline }
}

/** Clears `suspect` when a real election starts. Votes need an fsync, so the election gets a full election timeout. */
export const finish = (state: State): State =>
  state.suspect === undefined ? state : Roles.awaitLeader({ ...state, suspect: undefined })
