/**
 * The veto of a pre-vote: a node that may lack data needs more than a quorum to start an election.
 *
 * A node with an empty log may have missed a whole cluster (`Bootstrap`). A restarted node may run on an older copy of
 * its volume, which it cannot detect. A quorum of such nodes must not outvote the member that has the entries. That
 * member rejects their pre-votes, so they wait briefly for every response, and abandon the attempt after a rejection.
 *
 * After a restart, the veto applies until the node meets a leader, or until `limit` ends it.
 */
import * as Log from "../../data/Log.ts"
import type { NodeId } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import * as Quorum from "../../data/Quorum.ts"
import type { State } from "../../data/State.ts"
import * as Bootstrap from "../cluster/Bootstrap.ts"
import * as Roles from "./Roles.ts"

/** Whether this node has restarted, has met no leader since, and still accepts a veto. */
export const defersAfterRestart = ({ defersUntil, now }: State): boolean =>
  defersUntil !== undefined && now < defersUntil

/** Whether this node may lack committed entries without knowing it. */
export const applies = (state: State): boolean => Bootstrap.isBootstrapping(state) || defersAfterRestart(state)

/** Whether a peer's rejection counts. After a restart, waiting helps only if the peer can win the election. */
const hasVeto = (state: State, id: NodeId): boolean =>
  Bootstrap.isBootstrapping(state) || Membership.isElectable(Log.membership(state.log), id)

/** The peers that have vetoed the current pre-vote. */
export const opponents = (state: State): ReadonlyArray<NodeId> =>
  state.role._tag === "PreCandidate"
    ? state.role.refused.map(({ from }) => from).filter((id) => hasVeto(state, id))
    : []

/** Whether a quorum may go on without the silent members: it granted the pre-vote, and no member has vetoed it. */
export const isUnopposed = (state: State): boolean => {
  const { log, role } = state
  return role._tag === "PreCandidate" && !Bootstrap.needsAllMembers(state) && opponents(state).length === 0
    && Quorum.isMajority(Log.membership(log), role.granted)
}

/** Whether every member that has a veto granted the pre-vote. */
export const isUnanimous = (state: State): boolean => {
  const { id, log, role } = state
  return role._tag === "PreCandidate"
    && Membership.others(Log.membership(log), id).every((each) => role.granted.includes(each) || !hasVeto(state, each))
}

/**
 * Limits the veto after a restart, because the voter that uses it may be unable to lead. The limit lets every voter's
 * timer fire twice. It counts from the first quorum, because the other members may start much later.
 */
export const limit = (state: State): State => {
  if (state.defersUntil !== Number.POSITIVE_INFINITY) return state
  const membership = Log.membership(state.log)
  const [, high, perRank] = Roles.electionRange(state)
  const electable = membership.members.filter(({ id }) => Membership.isElectable(membership, id))
  const lastRank = Math.max(0, ...electable.map(({ id }) => Membership.rank(membership, id)))
  return { ...state, defersUntil: state.now + 2 * (high + lastRank * perRank) }
}
