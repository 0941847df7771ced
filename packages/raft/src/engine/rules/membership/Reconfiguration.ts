/**
 * Online membership changes by joint consensus (chapter 4).
 *
 * A membership takes effect as soon as it is appended; if its entry is truncated, the previous membership applies
 * again. To change the voters, the leader first appends a joint configuration, which needs a majority of both old and
 * new voters. Once that commits, the leader appends the new configuration (§4.3). Two disjoint quorums therefore never
 * exist.
 *
 * Only one change runs at a time, and no change starts before the leader has committed an entry from its own term.
 * Otherwise a leader with a stale commit index could start a second change concurrently with an earlier change.
 *
 * Any leader completes a change in progress, regardless of which leader started it.
 */
import type { ChangeMembership, Receive } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import type { Index, NodeId } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import * as MembershipChange from "../../data/membership/MembershipChange.ts"
import { begin, type Next, next, take } from "../../data/Next.ts"
import type { ChangeRefusal, ChangeRefused, Output } from "../../data/Output.ts"
import * as Progress from "../../data/Progress.ts"
import { isLeader, type Leader, type State } from "../../data/State.ts"
import * as ClusterId from "../cluster/ClusterId.ts"
import * as LogFormatUpgrade from "../cluster/LogFormatUpgrade.ts"
import * as Heartbeat from "../election/Heartbeat.ts"
import * as Roles from "../election/Roles.ts"
import * as Proposing from "../replication/Proposing.ts"
import * as QuorumHealth from "./QuorumHealth.ts"

/** Whether both the current membership and an entry from the leader's own term are committed. */
const isSettled = ({ commit, log, role }: State<Leader>): boolean =>
  Log.membershipIndex(log) <= commit && role.since <= commit

/** Whether this node's current membership is committed and excludes it. */
export const isRemoved = ({ commit, id, log }: State): boolean => {
  const membership = Log.membership(log)
  return membership.members.length > 0 && !Membership.isMember(membership, id) && Log.membershipIndex(log) <= commit
}

const rejection = (request: number, reason: ChangeRefusal, detail: string): ChangeRefused => ({
  _tag: "ChangeRefused",
  request,
  reason,
  detail
})

export const rejectChange = (state: State, { request }: ChangeMembership): Next =>
  next(state, Roles.changeNeedsLeader(request))

/** Why no change can start now, or `undefined` if one can. The caller may retry shortly. */
const pendingReason = (state: State<Leader>): string | undefined => {
  const { commit, log, role, transfer } = state
  if (transfer !== undefined) return "a leadership transfer is in progress"
  if (role.since > commit) return "the leader's term has just started"
  const isFree = isSettled(state) || Membership.isRecorded(Log.previousMembership(log), Log.membership(log))
  return isFree && role.wanted === undefined && !Membership.isJoint(Log.membership(log))
    ? undefined
    : "another change is in progress"
}

/** Whether the membership at index `expected` is still current, ignoring later entries that only record disk IDs. */
const isCurrent = (log: Log.Log, expected: Index): boolean =>
  expected >= Log.changeIndex(log)
  && (expected <= log.boundary.index || log.memberships.some(({ index }) => index === expected))

/**
 * Accepts a change unless another is in progress. The leader may have just appended a membership to record disk IDs.
 * The change then waits until that entry commits.
 */
export const onChangeMembership = (state: State<Leader>, input: ChangeMembership): Next => {
  const { change, expected, ignoresHealth = false, request } = input
  const pending = pendingReason(state)
  if (pending !== undefined) return next(state, rejection(request, "Pending", pending))
  const wanted = { request, change, expected, ...(ignoresHealth && { ignoresHealth }) }
  const queued = { ...state, role: { ...state.role, wanted } }
  return startQueuedChange(queued) ?? next(queued)
}

/** Whether the log shows a node as a former member. Removing it again is then a retry, not an error. */
export const wasRemoved = ({ boundary, memberships }: Log.Log, id: NodeId): boolean =>
  [boundary, ...memberships].some(({ membership }) => Membership.isMember(membership, id))

/**
 * The first membership of a change, or the rejection reason. Returns the current membership if the change is a no-op.
 */
const firstMembershipOf = (log: Log.Log, change: Membership.Change): Membership.Membership | string => {
  const current = Log.membership(log)
  const isRepeated = change._tag === "Remove" && !Membership.isMember(current, change.id) && wasRemoved(log, change.id)
  const membership = isRepeated ? current : MembershipChange.begin(current, change)
  return typeof membership !== "string" && Membership.isRecorded(current, membership) ? current : membership
}

/** Starts the queued change, unless the current membership is not the one that the operator expected. */
const startQueuedChange = (state: State): Next | undefined => {
  if (!isLeader(state) || !isSettled(state) || state.role.wanted === undefined) return undefined
  const { change, expected, ignoresHealth, request } = state.role.wanted
  const none = { ...state, role: { ...state.role, wanted: undefined } }
  const current = Log.membership(state.log)
  const membership = firstMembershipOf(state.log, change)
  if (expected !== undefined && membership !== current && !isCurrent(state.log, expected)) {
    const detail = `the current membership is from entry ${Log.changeIndex(state.log)}`
    return next(none, rejection(request, "Stale", detail))
  }
  if (typeof membership === "string") return next(none, rejection(request, "Invalid", membership))
  const unhealthy = ignoresHealth === true ? undefined : QuorumHealth.checkChange(state, membership)
  if (unhealthy !== undefined) return next(none, rejection(request, unhealthy.reason, unhealthy.detail))
  // An earlier change may still be waiting for a promotion. Report its outcome as unknown.
  const earlier = state.role.change
  const superseded: ReadonlyArray<Output> = earlier === undefined
    ? []
    : [{ _tag: "ChangeUnknown", request: earlier.request }]
  const started = { ...none, role: { ...none.role, change: { request, change } } }
  // A no-op change needs no entry. The caller still waits for a promotion in progress.
  if (membership === current) return next(started, ...superseded)
  const [adopted, outputs] = appendMembership(started, membership)
  return next(adopted, ...superseded, ...outputs)
}

/** Appends a membership, which takes effect immediately. Removed members still receive entries for a while. */
const appendMembership = (state: State<Leader>, membership: Membership.Membership): Next => {
  const [appended, written] = Proposing.addToLog(state, { count: 1, membership })
  const others = Membership.others(membership, state.id)
  // Reset a new voter's contact time. Otherwise its earlier silence as a learner could make check-quorum fail.
  const isNewVoter = (id: string) =>
    Membership.isVoter(membership, id) && !Membership.isVoter(Log.membership(state.log), id)
  const kept = state.role.progress.map((each): Progress.Progress =>
    others.includes(each.id)
      ? { ...each, servedUntil: undefined, heardAt: isNewVoter(each.id) ? state.now : each.heardAt }
      : { ...each, servedUntil: each.servedUntil ?? Number.POSITIVE_INFINITY }
  )
  const added = others.filter((id) => !kept.some((each) => each.id === id))
  const progress = [...kept, ...added.map((id) => Progress.begin(id, state.log.last, state.now))]
  // Suspend the lease until a new heartbeat round is acknowledged. New voters have not promised to reject candidates
  // yet.
  const withRound = Heartbeat.beginRound({ ...appended, role: { ...appended.role, progress } })
  const lease = { ...withRound.role.lease, sequence: withRound.role.sequence }
  return next({ ...withRound, role: { ...withRound.role, lease } }, written)
}

/** Whether the leader has no reconfiguration work. Checked on every step and almost always true. */
export const isIdle = (state: State<Leader>): boolean => {
  const { id, incarnation, log, role } = state
  const { members, outgoing, promoting, replacement, voters } = Log.membership(log)
  if (role.wanted !== undefined || role.change !== undefined || outgoing.length > 0) return false
  if (promoting.length > 0 || replacement !== undefined) return false
  if (LogFormatUpgrade.isUpgradeDue(state)) return false
  for (const { servedUntil } of role.progress) if (servedUntil !== undefined) return false
  if (incarnation !== undefined) { for (const member of members) if (member.incarnation === undefined) return false }
  return voters.includes(id)
}

/** Runs the next phase of a change once the previous phase is committed. */
export const continueChange = (state: State): Next | undefined => {
  if (!isLeader(state) || !isSettled(state) || isIdle(state)) return undefined
  const membership = Log.membership(state.log)
  // Append nothing after sending `TimeoutNow`, because the transfer target ignores that message if its log has grown.
  const isLogFrozen = state.transfer?.isAsked === true
  if (Membership.isJoint(membership)) {
    return isLogFrozen ? undefined : appendMembership(state, MembershipChange.leave(membership))
  }
  if (isLogFrozen) return reportChangeDone(state)
  return runPendingPhases(state)
}

/**
 * Records the members' disk IDs in the membership. If a member returns with a different disk, it has lost both its
 * votes and the entries that it acknowledged, so it must not count toward a quorum (openraft#2002). To save entries,
 * the leader waits until all members have responded or until its third heartbeat round starts.
 */
const recordDisks = (state: State): Next | undefined => {
  if (!isLeader(state) || !isSettled(state) || state.incarnation === undefined) return undefined
  const membership = Log.membership(state.log)
  if (membership.members.every((member) => member.incarnation !== undefined)) return undefined
  const { incarnation, role } = state
  const seen = (id: string) => id === state.id ? incarnation : Progress.find(role.progress, id)?.incarnation
  const missing = membership.members.filter((member) => member.incarnation === undefined)
  const isKnown = missing.some(({ id }) => seen(id) !== undefined)
  const isDue = missing.every(({ id }) => seen(id) !== undefined) || role.sequence > 2
  return isKnown && isDue ? appendMembership(state, Membership.record(membership, seen)) : undefined
}

/** Appends the log format upgrade once all members support it. New entry kinds are allowed from then on. */
const upgradeLogFormat = (state: State): Next | undefined =>
  isLeader(state) && isSettled(state) && LogFormatUpgrade.isUpgradeDue(state)
    ? appendMembership(state, LogFormatUpgrade.upgradedMembership(state))
    : undefined

/** Promotes a learner that has caught up (§4.2.1). The new voters of a `Replace` are promoted together. */
const promoteNext = (state: State): Next | undefined => {
  const membership = Log.membership(state.log)
  const { promoting, replacement } = membership
  if (!isLeader(state) || !isSettled(state) || (promoting.length === 0 && replacement === undefined)) return undefined
  const { log: { last }, now, settings: { electionTimeout } } = state
  const isPromoting = (each: Progress.Progress) => promoting.includes(each.id)
  const progress = state.role.progress.map((each) =>
    isPromoting(each) ? Progress.advanceCatchUp(each, last, now, electionTimeout) : each
  )
  const counted = { ...state, role: { ...state.role, progress } }
  const ready = progress.filter((each) => isPromoting(each) && Progress.hasCaughtUp(each, now, electionTimeout))
  if (replacement !== undefined) {
    const canTakeOver = ready.length === promoting.length && QuorumHealth.healthProblem(state, membership) === undefined
    return canTakeOver ? appendMembership(counted, MembershipChange.takeOver(membership, replacement)) : next(counted)
  }
  const [first] = ready
  return first === undefined ? next(counted) : appendMembership(counted, MembershipChange.promote(membership, first.id))
}

/**
 * Stops replicating to removed members one election timeout after their removal commits, by which time they should have
 * received the removal entry.
 */
const releaseRemoved = (state: State): Next | undefined => {
  if (!isLeader(state) || !isSettled(state)) return undefined
  if (state.role.progress.every((each) => each.servedUntil === undefined)) return undefined
  const until = state.now + state.settings.electionTimeout
  const progress = state.role.progress
    .map((each) => each.servedUntil === Number.POSITIVE_INFINITY ? { ...each, servedUntil: until } : each)
    .filter((each) => each.servedUntil === undefined || state.now < each.servedUntil)
  return next({ ...state, role: { ...state.role, progress } })
}

/**
 * Handles a pre-vote from a node that was removed while offline. The leader replicates to the node for one election
 * timeout. The node must advertise this cluster's ID, so that the log is never sent to a node of another cluster.
 */
export const serveRemoved = (state: State<Leader>, { message: { from }, past }: Receive): State<Leader> => {
  const { log, now, role, settings: { electionTimeout } } = state
  if (!isOfThisCluster(state, past) || Progress.find(role.progress, from) !== undefined) return state
  const served = { ...Progress.begin(from, log.last, now), servedUntil: now + electionTimeout }
  return { ...state, role: { ...role, progress: [...role.progress, served] } }
}

const isOfThisCluster = ({ log }: State, past: Receive["past"]): boolean =>
  past !== undefined && past.origin === ClusterId.confirmedOrigin(log)

/**
 * The committed membership to send to a removed node that requests a pre-vote, or `undefined` for any other requester.
 * Followers send it too, because the removed node may not have the leader's address.
 */
export const membershipFor = (
  state: State,
  { message: { from }, past }: Receive
): Membership.Membership | undefined => {
  const { commit, log } = state
  const committed = Log.membershipAt(log, commit)
  const isRemoved = [committed, Log.membership(log)].every((each) => Membership.find(each, from) === undefined)
  return isRemoved && committed.voters.length > 0 && isOfThisCluster(state, past) ? committed : undefined
}

const reportChangeDone = (state: State): Next | undefined => {
  if (!isLeader(state) || state.role.change === undefined || !isSettled(state)) return undefined
  const { change, request } = state.role.change
  const { promoting, replacement } = Log.membership(state.log)
  const awaited = change._tag === "AddVoter" ? change.member.id : change._tag === "Promote" ? change.id : undefined
  if (awaited !== undefined && promoting.includes(awaited)) return undefined
  if (change._tag === "Replace" && replacement !== undefined) return undefined
  const index = Log.membershipIndex(state.log)
  const done = { ...state, role: { ...state.role, change: undefined } }
  return next(done, { _tag: "ChangeDone", request, index })
}

/** Runs the phases that are possible outside a joint configuration. */
const runPendingPhases = (state: State): Next => {
  const turn = begin(state)
  take(turn, startQueuedChange(turn.state))
  // Report the finished change before a promotion or replacement changes the members again.
  take(turn, reportChangeDone(turn.state))
  take(turn, promoteNext(turn.state))
  take(turn, releaseRemoved(turn.state))
  take(turn, upgradeLogFormat(turn.state))
  take(turn, recordDisks(turn.state))
  return [turn.state, turn.outputs]
}

/** Steps down a removed leader once its removal commits. Until then it leads without counting itself (§4.2.2). */
export const stepDownIfRemoved = (state: State): Next | undefined => {
  if (!isLeader(state) || !isSettled(state)) return undefined
  return Membership.isVoter(Log.membership(state.log), state.id) ? undefined : Roles.stepDown(state)
}
