/**
 * How a node that missed its removal learns of it.
 *
 * A pre-vote makes the leader send such a node the rest of the log (`Reconfiguration.serveRemoved`). A learner, a
 * witness or a voter with priority 0 runs no pre-vote, so it sends the request as a probe, and stays a follower. The
 * probe claims an empty log, so every member with entries rejects it, and no election is delayed
 * (`FastFailover.yieldTo`).
 */
import * as Equal from "effect/Equal"
import * as Log from "../../data/Log.ts"
import type { NodeId } from "../../data/LogPosition.ts"
import * as LogPosition from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { PreVoteReply } from "../../data/Message.ts"
import { type Next, next, send } from "../../data/Next.ts"
import type { Follower, Role, State } from "../../data/State.ts"
import * as ClusterId from "../cluster/ClusterId.ts"
import * as Roles from "../election/Roles.ts"
import * as Reconfiguration from "./Reconfiguration.ts"

/** The receivers of a pre-vote or probe: the other members, and those that a peer has reported (`State.successors`). */
export const receivers = ({ id, log, successors }: State): ReadonlyArray<NodeId> => {
  const members = Membership.others(Log.membership(log), id)
  return [...members, ...successors?.members.map((each) => each.id).filter((each) => !members.includes(each)) ?? []]
}

/**
 * Whether this node is a member of an existing cluster, as far as it knows, and its role includes no elections. A node
 * that is barred from elections stays silent, because its term may be ahead of the leader's.
 */
const isDue = (state: State): boolean => {
  const { id, log } = state
  const membership = Log.membershipOf(log, id)
  const isMember = Membership.find(membership, id) !== undefined && !Reconfiguration.isRemoved(state)
  const hasJoined = ClusterId.confirmedOrigin(log) !== undefined && !ClusterId.isEmpty(state)
  return isMember && hasJoined && !Membership.isElectable(membership, id) && !Roles.isBarredFromElections(state)
}

/** Handles an election timeout that starts no pre-vote. */
export const onTimeout = (state: State): Next => {
  if (!isDue(state)) return next(state)
  const probe = { _tag: "RequestPreVote", from: state.id, term: state.term, last: LogPosition.start, round: 0 } as const
  return next(state, ...receivers(state).map((id) => send(state, id, probe)))
}

/** Records the remaining members, which a rejection lists if this node was removed. */
export const recordSuccessors = <R extends Role>(state: State<R>, { membership }: PreVoteReply): State<R> =>
  membership === undefined || Equal.equals(membership, state.successors) ? state : { ...state, successors: membership }

/** Handles the response to a probe. It is stale once this node has a leader. */
export const onReply = (state: State<Follower>, message: PreVoteReply): Next =>
  next(state.leader === undefined ? recordSuccessors(state, message) : state)
