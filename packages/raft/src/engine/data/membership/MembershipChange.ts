/**
 * Membership transitions (chapter 4).
 *
 * `begin` returns the first membership that the leader appends for a change. If the voters change, that membership is a
 * joint configuration, and `leave` returns the final membership (§4.3). New nodes always catch up before they vote.
 * `AddVoter` and `Promote` wait for one learner (`promote`). `Replace` waits for all new voters and promotes them
 * together (`takeOver`).
 */
import type { NodeId } from "../LogPosition.ts"
import { isSameDescription, type Member, priorityOf, sortById } from "./Member.ts"
import { type Change, find, isMember, isSameSet, type Membership, type Replacement } from "./Membership.ts"
import * as MemberValidation from "./MemberValidation.ts"

/** The members and voters after a change. */
interface Target {
  readonly members: ReadonlyArray<Member>
  readonly voters: ReadonlyArray<NodeId>
  readonly promoting: ReadonlyArray<NodeId>
}

const without = (ids: ReadonlyArray<NodeId>, id: NodeId): ReadonlyArray<NodeId> => ids.filter((other) => other !== id)

/** Adds a member. Idempotent, so that a retried request leaves the membership unchanged. */
const add = ({ members, promoting, voters }: Membership, member: Member, votes: boolean): Target | string => {
  const { id } = member
  const existing = members.find((each) => each.id === id)
  if (existing !== undefined && !isSameDescription(existing, member)) {
    return `${id} is already a member with a different address or attributes: \`Replace\` changes them`
  }
  if (!votes && voters.includes(id)) return `${id} is already a voter: \`Demote\` makes it a learner`
  const willVote = votes && !voters.includes(id) ? [...promoting, id] : promoting
  return { members: existing === undefined ? [...members, member] : members, voters, promoting: willVote }
}

const targetOf = (current: Membership, change: Change): Target | string => {
  const { members, promoting, voters } = current
  if (change._tag === "AddVoter" || change._tag === "AddLearner") {
    return add(current, change.member, change._tag === "AddVoter")
  }
  if (change._tag === "Replace") {
    return {
      members: change.members.map((member) => withRecordedDisk(current, member)),
      voters: change.voters,
      promoting: []
    }
  }
  const { id } = change
  if (!isMember(current, id)) return `${id} is not a member`
  switch (change._tag) {
    case "Promote":
      return { members, voters, promoting: voters.includes(id) ? promoting : [...promoting, id] }
    case "Demote":
      return { members, voters: without(voters, id), promoting: without(promoting, id) }
    case "Remove":
      return {
        members: members.filter((member) => member.id !== id),
        voters: without(voters, id),
        promoting: without(promoting, id)
      }
  }
}

/** Preserves the recorded disk ID of an existing member, because operators supply only IDs and addresses. */
const withRecordedDisk = (current: Membership, member: Member): Member => {
  const incarnation = member.incarnation ?? find(current, member.id)?.incarnation
  return incarnation === undefined ? member : { ...member, incarnation }
}

const validateTarget = (current: Membership, { members, voters }: Target): string | undefined => {
  const ids = new Set(members.map((member) => member.id))
  if (ids.size !== members.length) return "two members have the same id"
  if (voters.length === 0) return "there would be no voters"
  if (new Set(voters).size !== voters.length) return "a voter is listed twice"
  if (!voters.every((id) => ids.has(id))) return "a voter is not a member"
  const named = members.filter((member) => {
    const before = find(current, member.id)
    return before === undefined || !isSameDescription(before, member)
  })
  const error = MemberValidation.ofMembers(named, members)
  if (error !== undefined) return error
  const leads = members.some((member) => voters.includes(member.id) && priorityOf(member) > 0)
  return leads ? undefined : "no voter could become leader"
}

/** Returns the first membership of a change, or the rejection reason. `current` must not be joint. */
export const begin = (current: Membership, change: Change): Membership | string => {
  const target = targetOf(current, change)
  if (typeof target === "string") return target
  const error = validateTarget(current, target) ?? validateWitnesses(current, target)
  if (error !== undefined) return error
  return change._tag === "Replace"
    ? replace(current, target)
    : enter(current, target, updateReplacement(current, target))
}

/**
 * Rejects converting a member to or from a witness. A witness's log has no payloads, so a conversion needs a new disk
 * and a new ID.
 */
const validateWitnesses = (current: Membership, { members }: Target): string | undefined => {
  const converted = members.find((member) => {
    const before = find(current, member.id)
    return before !== undefined && (before.isWitness === true) !== (member.isWitness === true)
  })
  return converted && `${converted.id} cannot be converted to or from a witness: remove it and add it under a new id`
}

/**
 * Enters a joint configuration, or goes directly to the target if the voters are unchanged (§4.3). Preserves the log
 * format and cluster ID.
 */
const enter = (
  current: Membership,
  { members, promoting, voters }: Target,
  replacement?: Replacement
): Membership => {
  const { replacement: _, ...kept } = current
  const sorted = sortById(members)
  const next = {
    ...kept,
    members: sorted,
    voters: [...voters].sort(),
    promoting: [...new Set(promoting)].sort(),
    ...(replacement !== undefined && { replacement })
  }
  if (isSameSet(next.voters, current.voters)) return { ...next, outgoing: [], departing: [] }
  const departing = current.members.filter(({ id }) => !sorted.some((member) => member.id === id))
  return { ...next, outgoing: current.voters, departing }
}

/** Starts a `Replace`. Any new voters join as learners first, while the current voters remain the quorum. */
const replace = (current: Membership, target: Target): Membership => {
  const newVoters = target.voters.filter((id) => !current.voters.includes(id))
  if (newVoters.length === 0) return enter(current, target)
  const leaving = current.members.filter(({ id }) => !target.members.some((member) => member.id === id))
  const replacement = { members: target.members.map(({ id }) => id).sort(), voters: [...target.voters].sort() }
  const members = [...target.members, ...leaving]
  return enter(current, { members, voters: current.voters, promoting: newVoters }, replacement)
}

/** Applies a later change to a pending `Replace`. For example, a removed node also leaves the replacement. */
const updateReplacement = ({ replacement, ...current }: Membership, target: Target): Replacement | undefined => {
  if (replacement === undefined) return undefined
  const idsOf = (members: ReadonlyArray<Member>) => members.map(({ id }) => id)
  const change = (ids: ReadonlyArray<NodeId>, before: ReadonlyArray<NodeId>, after: ReadonlyArray<NodeId>) => {
    const kept = ids.filter((id) => after.includes(id) || !before.includes(id))
    const added = after.filter((id) => !before.includes(id) && !kept.includes(id))
    return [...kept, ...added].sort()
  }
  const voters = change(
    replacement.voters,
    [...current.voters, ...current.promoting],
    [...target.voters, ...target.promoting]
  )
  const members = change(replacement.members, idsOf(current.members), idsOf(target.members))
  const leads = target.members.some((member) => voters.includes(member.id) && priorityOf(member) > 0)
  return leads ? { members, voters } : undefined
}

/** Promotes a learner that has caught up. */
export const promote = (current: Membership, id: NodeId): Membership =>
  enter(current, {
    members: current.members,
    voters: [...current.voters, id],
    promoting: without(current.promoting, id)
  })

/** Switches to the members and voters of a `Replace`, once all its new voters have caught up. */
export const takeOver = (current: Membership, { members, voters }: Replacement): Membership =>
  enter(current, { members: current.members.filter(({ id }) => members.includes(id)), voters, promoting: [] })

/**
 * The forced membership after permanent quorum loss, with `leader` as sole voter. The other survivors catch up as
 * learners and then vote again. The leader must be able to elect itself, so a priority of 0 becomes 1.
 */
export const forced = (current: Membership, leader: NodeId, survivors: ReadonlyArray<NodeId>): Membership => {
  const { replacement: _, ...kept } = leave(current)
  return {
    ...kept,
    members: current.members
      .filter(({ id }) => survivors.includes(id))
      .map((member) => member.id === leader && member.priority === 0 ? { ...member, priority: 1 } : member),
    voters: [leader],
    promoting: survivors.filter((id) => id !== leader && current.voters.includes(id)).sort()
  }
}

/** Leaves a joint configuration, keeping only the new voters (§4.3). */
export const leave = (joint: Membership): Membership => ({ ...joint, outgoing: [], departing: [] })

// `effect-raft/engine` exports this file and `Membership.ts` as one `Membership` module.
export * from "./Membership.ts"
