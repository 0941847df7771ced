/**
 * How a node changes its role, and which nodes may take part in elections (§3.3, §3.4).
 */
import * as Chance from "../../data/Chance.ts"
import * as Log from "../../data/Log.ts"
import { epochOf, type NodeId, type Term } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import { type Next, next, write } from "../../data/Next.ts"
import type { Output } from "../../data/Output.ts"
import type { Progress } from "../../data/Progress.ts"
import type { Follower, Handle, Leader, Role, State } from "../../data/State.ts"
import * as LogRepair from "../replication/LogRepair.ts"

export const follower: Follower = { _tag: "Follower" }

/**
 * Draws a new election deadline. The wait is random, so that one node stands for election before the others (§3.4). It
 * is an election timeout longer for each step in priority below the voter who should lead first.
 */
export const awaitLeader = <R extends Role>(state: State<R>): State<R> => {
  const [electionDeadline, seed] = drawElectionDeadline(state)
  return { ...state, seed, electionDeadline }
}

/**
 * How long this node waits for a leader before it votes for another one. Leases of leaders rely on the time that the
 * log names, so it holds also for a node with a shorter setting.
 */
export const electionTimeoutOf = ({ log, settings }: State): number =>
  Math.max(settings.electionTimeout, Log.membership(log).electionTimeout ?? 0)

export const drawElectionDeadline = (state: State): readonly [number, Chance.Seed] => {
  const { id, log, now, seed } = state
  const electionTimeout = electionTimeoutOf(state)
  const [wait, next] = Chance.between(seed, electionTimeout, 2 * electionTimeout)
  return [now + wait + Membership.rank(Log.membership(log), id) * electionTimeout, next]
}

/** Changes what the leader knows of one member. */
export const updateMember = (
  state: State<Leader>,
  id: NodeId,
  change: (progress: Progress) => Progress
): State<Leader> => ({
  ...state,
  role: { ...state.role, progress: state.role.progress.map((each) => (each.id === id ? change(each) : each)) }
})

/**
 * The outputs with which a leader that stops leading answers its callers: reads fail, and a change that has begun may
 * or may not happen. Reads of other nodes get no answer, because those nodes ask the next leader.
 */
export const failPendingRequests = ({ role }: State): ReadonlyArray<Output> => {
  if (role._tag !== "Leader") return []
  const own = role.reads.filter(({ asker }) => asker === undefined)
  const reads = own.map(({ read }): Output => ({ _tag: "ReadFailed", read }))
  if (role.change !== undefined) reads.push({ _tag: "ChangeUnknown", request: role.change.request })
  if (role.wanted !== undefined) reads.push(changeNeedsLeader(role.wanted.request))
  return reads
}

/** Refuses a change of membership on a node that does not lead. */
export const changeNeedsLeader = (request: Handle): Output => ({
  _tag: "ChangeRefused",
  request,
  reason: "NotLeader",
  detail: "this node does not lead"
})

/**
 * Whether a membership was forced (`LastResort`) that this node's log does not hold. The node knows the new epoch from
 * its term. It takes part in no election until a leader of the new membership has brought its log up to date. The new
 * membership may have no place for it. A node that knows no membership at all is new, and is not meant.
 */
export const isFenced = ({ log, term }: State): boolean =>
  epochOf(term) > epochOf(Log.lastTerm(log)) && Log.membership(log).members.length > 0

/** Whether this node neither votes nor stands, because its log may lack entries that it once acknowledged. */
export const isBarredFromElections = (state: State): boolean => isFenced(state) || LogRepair.isRepairing(state)

/**
 * Whether this node may stand for election. Voters may. So may a node that loses its vote by a membership that is not
 * committed yet: it may be the only node whose log holds that membership (§4.2.2). A node that lacks a committed entry
 * may not, nor may a witness, which has no payloads to send.
 */
export const mayStand = (state: State): boolean => {
  const { commit, id, lacks, log } = state
  if (isBarredFromElections(state) || lacks !== undefined || Membership.isWitness(Log.membershipOf(log, id), id)) {
    return false
  }
  if (Membership.isVoter(Log.membership(log), id)) return true
  return Log.membershipIndex(log) > commit && Membership.isVoter(Log.previousMembership(log), id)
}

/**
 * Whether the state machine is still restoring a snapshot. As a leader, this node could answer nobody until that ends.
 */
export const isRestoring = ({ applied, snapshot }: State): boolean => applied < snapshot.index

/** Makes this node a follower. A former leader first waits for a full election timeout. */
const becomeFollower = (state: State): State<Follower> => {
  const retired: State<Follower> = { ...state, role: follower, leader: undefined }
  return state.role._tag === "Leader" ? awaitLeader(retired) : retired
}

/** Moves this node to a newer term, in which it has not voted and knows no leader (§3.3). */
export const adoptTerm = (state: State, term: Term): Next => {
  const [after, written] = write({ ...becomeFollower(state), term, votedFor: undefined }, { hardState: true })
  return next(after, ...failPendingRequests(state), written)
}

/** Stops leading without a newer term. The node keeps the vote that it cast in this term. */
export const stepDown = (state: State): Next => next(becomeFollower(state), ...failPendingRequests(state))

/** Follows the leader of its own term. A candidate of this term has lost, and keeps the vote that it cast. */
export const followLeader = (state: State, leader: NodeId, tidings = state.tidings): State<Follower> => {
  const [electionDeadline, seed] = drawElectionDeadline(state)
  return { ...state, role: follower, leader, heardLeaderAt: state.now, seed, electionDeadline, tidings }
}
