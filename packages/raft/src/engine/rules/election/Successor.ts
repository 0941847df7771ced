/**
 * Who leads next.
 *
 * This file alone answers that: for a leader that is stopped or cannot answer, for transfers, and for elections. Of the
 * members that answer, the best one is free of obstacles, has not just given up or ignored the lead, and has applied
 * most. Priorities decide between equals.
 *
 * Each member knows its own obstacle, and tells the leader in its replies. Members of earlier releases tell nothing, so
 * they come after those that are known to be free. Without a leader nobody can compare. So a node with an obstacle lets
 * the others stand first. If none of them wins, it stands all the same.
 */
import * as FollowerStatus from "../../data/FollowerStatus.ts"
import * as Log from "../../data/Log.ts"
import type { NodeId } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import * as Progress from "../../data/Progress.ts"
import type { Leader, Reluctance, State } from "../../data/State.ts"
import * as Roles from "./Roles.ts"

// ---- what a node knows of itself ----

/** What keeps this node from leading well; undefined if nothing does. */
export const obstacleOf = (state: State): FollowerStatus.Obstacle | undefined => {
  if (state.isStalled) return "Work"
  if (state.isBlocked === true) return "Release"
  return Roles.isRestoring(state) || isBehind(state) ? "Work" : undefined
}

/** To apply more entries than this may take longer than an election. */
const many = 1000

/**
 * Whether this node has much of its log to apply. After a restart it does not know how much of that is committed, so
 * all of it counts. Later it is behind if it has not applied what it was told an election timeout ago.
 */
const isBehind = (state: State): boolean => {
  const { applied, commit, freshAt, heardLeaderAt, log, now, settings, tidings } = state
  if (freshAt === Number.NEGATIVE_INFINITY && log.last - applied > many) return true
  const toldAt = applied < tidings.commit ? tidings.at : heardLeaderAt
  return applied < Math.max(commit, tidings.commit) && now - toldAt >= settings.electionTimeout
}

/**
 * Whether this node lets the others stand first, because it has an obstacle. It gives time to voters of every priority.
 */
export const leavesItToOthers = (state: State): boolean => {
  const { heardLeaderAt, id, log, now } = state
  const membership = Log.membership(log)
  if (Membership.isSoleVoter(membership, id) || obstacleOf(state) === undefined) return false
  const ranks = membership.voters
    .filter((voter) => voter !== id && Membership.mayLead(membership, voter))
    .map((voter) => Membership.rank(membership, voter))
  return now < heardLeaderAt + (2 + Math.max(0, ...ranks)) * Roles.electionTimeoutOf(state)
}

// ---- what a leader knows of the others ----

/** Whether `id` can lead at all: it votes, also after the change that is under way, and has the payloads. */
export const isCandidate = ({ log }: State, id: NodeId): boolean => {
  const membership = Log.membership(log)
  return membership.voters.includes(id) && !Membership.isWitness(membership, id)
}

/** Whether a member has work to do before it can lead. */
export const isBusy = ({ readiness }: Progress.Progress): boolean => FollowerStatus.obstacleOf(readiness) === "Work"

/** What counts for a member as the next leader. An earlier number counts more than all that follow it. */
const merits = (state: State<Leader>, { id, match, readiness }: Progress.Progress): ReadonlyArray<number> => [
  FollowerStatus.appliedOf(readiness) === undefined ? 0 : 1,
  isReluctant(state, id) ? 0 : 1,
  FollowerStatus.appliedOf(readiness) ?? match,
  match,
  Membership.priority(Log.membership(state.log), id)
]

const isBetter = (left: ReadonlyArray<number>, right: ReadonlyArray<number>): boolean => {
  const place = left.findIndex((merit, place) => merit !== right[place])
  return place >= 0 && (left[place] ?? 0) > (right[place] ?? 0)
}

/**
 * The member that should lead next; undefined if none could answer. Never one with priority 0: if no other voter is
 * left, it could commit nothing.
 */
export const successorOf = (state: State<Leader>): NodeId | undefined => {
  const { log, now, role, settings: { electionTimeout } } = state
  const membership = Log.membership(log)
  let best: { readonly id: NodeId; readonly merits: ReadonlyArray<number> } | undefined
  for (const progress of role.progress) {
    const { id, readiness } = progress
    const isFit = isCandidate(state, id) && Membership.mayLead(membership, id)
      && FollowerStatus.obstacleOf(readiness) === undefined
    if (!isFit || !Progress.isAnswering(progress, now, electionTimeout)) continue
    const each = { id, merits: merits(state, progress) }
    if (best === undefined || isBetter(each.merits, best.merits)) best = each
  }
  return best?.id
}

/**
 * The member to which this leader hands over by itself, because it could not answer or its disk does not respond. A
 * leader that still applies what was there before its term looks for one that has got further: it won the election
 * when no better node could.
 */
export const heirOf = (state: State<Leader>): NodeId | undefined => {
  const isUnfit = state.isStalled || state.isBlocked === true
  if (!isUnfit && !isLate(state)) return undefined
  const heir = successorOf(state)
  if (heir === undefined || isReluctant(state, heir)) return undefined
  const applied = FollowerStatus.appliedOf(Progress.find(state.role.progress, heir)?.readiness)
  return isUnfit || (applied !== undefined && applied > state.applied) ? heir : undefined
}

/** Whether this leader has not answered anybody yet, an election timeout after it could have. */
const isLate = ({ applied, now, role, settings, tidings }: State<Leader>): boolean =>
  applied < role.since && applied < tidings.commit && now - tidings.at >= settings.electionTimeout

// ---- members that have not taken over ----

/** The longest time for which a member is left in peace, in election timeouts. */
const longestPause = 32

/**
 * Notes that a member has ignored a request to take over, or has given up the lead itself. It is left in peace for an
 * election timeout, and for twice as long as before if that was not long ago.
 */
export const noteReluctance = (state: State, id: NodeId): State => {
  const { now, reluctant = [], settings: { electionTimeout } } = state
  const last = reluctant.find((each) => each.id === id && now < each.at + 4 * each.pause)
  const pause = last === undefined ? electionTimeout : Math.min(2 * last.pause, longestPause * electionTimeout)
  return { ...state, reluctant: [...reluctant.filter((each) => each.id !== id), { id, at: now, pause }] }
}

/** Forgets what was noted of a member that leads now. */
export const forgetReluctance = (state: State, id: NodeId): State =>
  state.reluctant?.some((each) => each.id === id) === true
    ? { ...state, reluctant: state.reluctant.filter((each) => each.id !== id) }
    : state

/** Whether the member is left in peace. */
export const isReluctant = ({ now, reluctant = [] }: State, id: NodeId): boolean =>
  reluctant.some((each: Reluctance) => each.id === id && now < each.at + each.pause)
