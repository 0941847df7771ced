/**
 * Changing the members of a cluster while it works (chapter 4).
 *
 * A membership is in force as soon as it is in the log. If its entry is truncated, the one before is in force again. To
 * change the voters, the leader first adds a joint membership, in which old and new voters both have to agree. Once
 * that is committed it adds the new voters alone (§4.3). So at no time can two majorities decide without each other.
 *
 * There is one change at a time, and none before an entry of the leader's own term is committed. A leader that does not
 * know what is committed could otherwise begin a second change beside an earlier one.
 *
 * Whichever node leads finishes a change that has begun. Nothing here depends on who began it.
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

/** Whether the membership in force is committed, and so is an entry of the leader's own term. */
const isSettled = ({ commit, log, role }: State<Leader>): boolean =>
  Log.membershipIndex(log) <= commit && role.since <= commit

/** Whether this node knows a committed membership without itself. */
export const isRemoved = ({ commit, id, log }: State): boolean => {
  const membership = Log.membership(log)
  return membership.members.length > 0 && !Membership.isMember(membership, id) && Log.membershipIndex(log) <= commit
}

const refusal = (request: number, reason: ChangeRefusal, detail: string): ChangeRefused => ({
  _tag: "ChangeRefused",
  request,
  reason,
  detail
})

/** Refuses a change of membership on a node that does not lead. */
export const refuseChange = (state: State, { request }: ChangeMembership): Next =>
  next(state, Roles.changeNeedsLeader(request))

/** Why no change can begin now; undefined if one can. The caller may ask again soon. */
const obstacleTo = (state: State<Leader>): string | undefined => {
  const { commit, log, role, transfer } = state
  if (transfer !== undefined) return "leadership is being handed over"
  if (role.since > commit) return "the leader's term has only begun"
  const isFree = isSettled(state) || Membership.isRecorded(Log.previousMembership(log), Log.membership(log))
  return isFree && role.wanted === undefined && !Membership.isJoint(Log.membership(log))
    ? undefined
    : "another change is under way"
}

/** Whether the membership of entry `expected` is still in force. Later entries that only record disks do not count. */
const isInForce = (log: Log.Log, expected: Index): boolean =>
  expected >= Log.changeIndex(log)
  && (expected <= log.boundary.index || log.memberships.some(({ index }) => index === expected))

/** Accepts a change, if no other is under way. It begins once the recorded disks are committed. */
export const onChangeMembership = (state: State<Leader>, input: ChangeMembership): Next => {
  const { change, expected, ignoresHealth = false, request } = input
  const obstacle = obstacleTo(state)
  if (obstacle !== undefined) return next(state, refusal(request, "Pending", obstacle))
  const wanted = { request, change, expected, ...(ignoresHealth && { ignoresHealth }) }
  const wanting = { ...state, role: { ...state.role, wanted } }
  return beginWanted(wanting) ?? next(wanting)
}

/** Whether the log shows that a node was a member earlier. To remove it again is no mistake, but a repeated request. */
const wasRemoved = ({ boundary, memberships }: Log.Log, id: NodeId): boolean =>
  [boundary, ...memberships].some(({ membership }) => Membership.isMember(membership, id))

/**
 * The membership with which a change begins: the present one, if it is in force already. Or why the change is refused.
 */
const beginningOf = (log: Log.Log, change: Membership.Change): Membership.Membership | string => {
  const current = Log.membership(log)
  const isRepeated = change._tag === "Remove" && !Membership.isMember(current, change.id) && wasRemoved(log, change.id)
  const membership = isRepeated ? current : MembershipChange.begin(current, change)
  return typeof membership !== "string" && Membership.isRecorded(current, membership) ? current : membership
}

/** Begins the accepted change, unless the membership in force is not the one that the operator expected. */
const beginWanted = (state: State): Next | undefined => {
  if (!isLeader(state) || !isSettled(state) || state.role.wanted === undefined) return undefined
  const { change, expected, ignoresHealth, request } = state.role.wanted
  const none = { ...state, role: { ...state.role, wanted: undefined } }
  const current = Log.membership(state.log)
  const membership = beginningOf(state.log, change)
  if (expected !== undefined && membership !== current && !isInForce(state.log, expected)) {
    const detail = `the membership in force is that of entry ${Log.changeIndex(state.log)}`
    return next(none, refusal(request, "Stale", detail))
  }
  if (typeof membership === "string") return next(none, refusal(request, "Invalid", membership))
  const objection = ignoresHealth === true ? undefined : QuorumHealth.objectionTo(state, membership)
  if (objection !== undefined) return next(none, refusal(request, objection.reason, objection.detail))
  // An earlier change may still wait for a promotion. Its caller is told that the outcome is unknown.
  const earlier = state.role.change
  const forgotten: ReadonlyArray<Output> = earlier === undefined
    ? []
    : [{ _tag: "ChangeUnknown", request: earlier.request }]
  const begun = { ...none, role: { ...none.role, change: { request, change } } }
  // What is in force already needs no entry. The caller still waits for a promotion that is under way.
  if (membership === current) return next(begun, ...forgotten)
  const [adopted, outputs] = appendMembership(begun, membership)
  return next(adopted, ...forgotten, ...outputs)
}

/** Adds a membership to the log, which puts it in force. Members that it removes are still served for a while. */
const appendMembership = (state: State<Leader>, membership: Membership.Membership): Next => {
  const [appended, written] = Proposing.addToLog(state, { count: 1, membership })
  const others = Membership.others(membership, state.id)
  // A silent learner does not cost the leader its majority. When it begins to vote, it counts as heard just now.
  const isNewVoter = (id: string) =>
    Membership.isVoter(membership, id) && !Membership.isVoter(Log.membership(state.log), id)
  const kept = state.role.progress.map((each): Progress.Progress =>
    others.includes(each.id)
      ? { ...each, servedUntil: undefined, heardAt: isNewVoter(each.id) ? state.now : each.heardAt }
      : { ...each, servedUntil: each.servedUntil ?? Number.POSITIVE_INFINITY }
  )
  const added = others.filter((id) => !kept.some((each) => each.id === id))
  const progress = [...kept, ...added.map((id) => Progress.begin(id, state.log.last, state.now))]
  // New voters have promised nothing yet, so the lease needs a round that they have answered.
  const asking = Heartbeat.beginRound({ ...appended, role: { ...appended.role, progress } })
  const lease = { ...asking.role.lease, sequence: asking.role.sequence }
  return next({ ...asking, role: { ...asking.role, lease } }, written)
}

/** Whether this file has nothing to do on a leader. It is almost always so, and asked at every step. */
export const isIdle = (state: State<Leader>): boolean => {
  const { id, incarnation, log, role } = state
  const { members, outgoing, promoting, replacement, voters } = Log.membership(log)
  if (role.wanted !== undefined || role.change !== undefined || outgoing.length > 0) return false
  if (promoting.length > 0 || replacement !== undefined) return false
  if (LogFormatUpgrade.isGateDue(state)) return false
  for (const { servedUntil } of role.progress) if (servedUntil !== undefined) return false
  if (incarnation !== undefined) { for (const member of members) if (member.incarnation === undefined) return false }
  return voters.includes(id)
}

/** Takes the next step of a change once the one before is committed. */
export const continueChange = (state: State): Next | undefined => {
  if (!isLeader(state) || !isSettled(state) || isIdle(state)) return undefined
  const membership = Log.membership(state.log)
  // A successor that was asked to stand can only do so if the log gets no new entry.
  const isStill = state.transfer?.isAsked === true
  if (Membership.isJoint(membership)) {
    return isStill ? undefined : appendMembership(state, MembershipChange.leave(membership))
  }
  if (isStill) return reportChangeDone(state)
  return finishWhatIsBegun(state)
}

/**
 * Records the disks of the members in the membership. A member that comes back with another disk has forgotten what it
 * promised, and must not be counted (openraft#2002). To save entries, the leader waits until it has heard everyone, or
 * until the second heartbeat round.
 */
const recordDisks = (state: State): Next | undefined => {
  if (!isLeader(state) || !isSettled(state) || state.incarnation === undefined) return undefined
  const membership = Log.membership(state.log)
  if (membership.members.every((member) => member.incarnation !== undefined)) return undefined
  const { incarnation, role } = state
  const seen = (id: string) => id === state.id ? incarnation : Progress.find(role.progress, id)?.incarnation
  const missing = membership.members.filter((member) => member.incarnation === undefined)
  const isKnown = missing.some(({ id }) => seen(id) !== undefined)
  const isTime = missing.every(({ id }) => seen(id) !== undefined) || role.sequence > 2
  return isKnown && isTime ? appendMembership(state, Membership.record(membership, seen)) : undefined
}

/**
 * Writes the membership again with format and origin, once all members can read that. New kinds of entries may follow.
 */
const openGate = (state: State): Next | undefined =>
  isLeader(state) && isSettled(state) && LogFormatUpgrade.isGateDue(state)
    ? appendMembership(state, LogFormatUpgrade.gateOf(state))
    : undefined

/** A learner that has caught up becomes a voter (§4.2.1). The new voters of a `Replace` take over together. */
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
    const canTakeOver = ready.length === promoting.length && QuorumHealth.lackOfHealth(state, membership) === undefined
    return canTakeOver ? appendMembership(counted, MembershipChange.takeOver(membership, replacement)) : next(counted)
  }
  const [first] = ready
  return first === undefined ? next(counted) : appendMembership(counted, MembershipChange.promote(membership, first.id))
}

/**
 * Stops serving removed members an election timeout after their removal is committed. By then they should know of it.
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
 * A node that was removed while it was away does not know it, and asks for votes. The leader serves it for an election
 * timeout, so that it learns of its removal. Only a node that tells the same origin is meant: another one would be sent
 * the log of a cluster that is not its own.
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
 * The committed membership, for a removed node that asks for votes; undefined for any other node. The removed node may
 * not know a single one of the present members, so every node tells it, and not only the leader.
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

/** Tells the caller of a change that it is complete. */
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

/** The steps that are possible while no joint membership is in force. */
const finishWhatIsBegun = (state: State): Next => {
  const turn = begin(state)
  take(turn, beginWanted(turn.state))
  // Reported before a promotion or a replacement changes the members again.
  take(turn, reportChangeDone(turn.state))
  take(turn, promoteNext(turn.state))
  take(turn, releaseRemoved(turn.state))
  take(turn, openGate(turn.state))
  take(turn, recordDisks(turn.state))
  return [turn.state, turn.outputs]
}

/**
 * A leader that was removed leads until the removal is committed, without counting itself. Then it steps down (§4.2.2).
 */
export const stepDownIfRemoved = (state: State): Next | undefined => {
  if (!isLeader(state) || !isSettled(state)) return undefined
  return Membership.isVoter(Log.membership(state.log), state.id) ? undefined : Roles.stepDown(state)
}
