/**
 * From one membership to the next (chapter 4).
 *
 * `begin` returns the membership that a leader puts into its log first. If the voters change, that one is joint, and
 * `leave` gives the one that follows it (§4.3). New nodes learn the log before they vote, whatever the change.
 * `AddVoter` and `Promote` wait for one learner (`promote`). `Replace` waits for all of its new voters, which then take
 * over together (`takeOver`).
 */
import type { NodeId } from "../LogPosition.ts"
import { isSameDescription, type Member, priorityOf, sortById } from "./Member.ts"
import { type Change, find, isMember, isSameSet, type Membership, type Replacement } from "./Membership.ts"
import * as MemberValidation from "./MemberValidation.ts"

/** The members and voters that a change leads to. */
interface Target {
  readonly members: ReadonlyArray<Member>
  readonly voters: ReadonlyArray<NodeId>
  readonly promoting: ReadonlyArray<NodeId>
}

const without = (ids: ReadonlyArray<NodeId>, id: NodeId): ReadonlyArray<NodeId> => ids.filter((other) => other !== id)

/** Adds a member. If it is one already, as after a repeated request, the target is what the cluster has. */
const add = ({ members, promoting, voters }: Membership, member: Member, votes: boolean): Target | string => {
  const { id } = member
  const present = members.find((each) => each.id === id)
  if (present !== undefined && !isSameDescription(present, member)) {
    return `${id} is a member already, with another address or other attributes: \`Replace\` changes them`
  }
  if (!votes && voters.includes(id)) return `${id} is a member already, and votes: \`Demote\` makes it a learner`
  const willVote = votes && !voters.includes(id) ? [...promoting, id] : promoting
  return { members: present === undefined ? [...members, member] : members, voters, promoting: willVote }
}

const targetOf = (current: Membership, change: Change): Target | string => {
  const { members, promoting, voters } = current
  if (change._tag === "AddVoter" || change._tag === "AddLearner") {
    return add(current, change.member, change._tag === "AddVoter")
  }
  if (change._tag === "Replace") {
    return { members: change.members.map((member) => recalled(current, member)), voters: change.voters, promoting: [] }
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

/**
 * A member that stays keeps the disk that was written down for it, because an operator names ids and addresses only.
 */
const recalled = (current: Membership, member: Member): Member => {
  const incarnation = member.incarnation ?? find(current, member.id)?.incarnation
  return incarnation === undefined ? member : { ...member, incarnation }
}

const faultOf = (current: Membership, { members, voters }: Target): string | undefined => {
  const ids = new Set(members.map((member) => member.id))
  if (ids.size !== members.length) return "two members have the same id"
  if (voters.length === 0) return "nobody would vote"
  if (new Set(voters).size !== voters.length) return "a voter is named twice"
  if (!voters.every((id) => ids.has(id))) return "a voter is not a member"
  const named = members.filter((member) => {
    const before = find(current, member.id)
    return before === undefined || !isSameDescription(before, member)
  })
  const fault = MemberValidation.ofMembers(named, members)
  if (fault !== undefined) return fault
  const leads = members.some((member) => voters.includes(member.id) && priorityOf(member) > 0)
  return leads ? undefined : "nobody would lead"
}

/** The membership with which the change begins, or why it is refused. `current` must not be joint. */
export const begin = (current: Membership, change: Change): Membership | string => {
  const target = targetOf(current, change)
  if (typeof target === "string") return target
  const fault = faultOf(current, target) ?? faultOfWitness(current, target)
  if (fault !== undefined) return fault
  return change._tag === "Replace" ? replace(current, target) : enter(current, target, follow(current, target))
}

/**
 * A witness has a log without payloads, which cannot become one with payloads. That takes a new disk, and so a new id.
 */
const faultOfWitness = (current: Membership, { members }: Target): string | undefined => {
  const turned = members.find((member) => {
    const before = find(current, member.id)
    return before !== undefined && (before.isWitness === true) !== (member.isWitness === true)
  })
  return turned && `${turned.id} cannot become a witness, or cease to be one: remove it and add it under another id`
}

/**
 * A joint membership, or the new one alone if the voters stay the same (§4.3). It keeps the cluster's format and
 * origin.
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

/**
 * Goes to other members and voters. If some of them do not vote yet, they are learners first, and the present voters go
 * on deciding alone.
 */
const replace = (current: Membership, target: Target): Membership => {
  const newcomers = target.voters.filter((id) => !current.voters.includes(id))
  if (newcomers.length === 0) return enter(current, target)
  const leaving = current.members.filter(({ id }) => !target.members.some((member) => member.id === id))
  const replacement = { members: target.members.map(({ id }) => id).sort(), voters: [...target.voters].sort() }
  const members = [...target.members, ...leaving]
  return enter(current, { members, voters: current.voters, promoting: newcomers }, replacement)
}

/** A replacement that still waits, after another change: it gains and loses the same members and voters. */
const follow = ({ replacement, ...current }: Membership, target: Target): Replacement | undefined => {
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

/** Makes a voter of a learner that has caught up. */
export const promote = (current: Membership, id: NodeId): Membership =>
  enter(current, {
    members: current.members,
    voters: [...current.voters, id],
    promoting: without(current.promoting, id)
  })

/** Puts the members and voters of a `Replace` in force, once all its new voters have caught up. */
export const takeOver = (current: Membership, { members, voters }: Replacement): Membership =>
  enter(current, { members: current.members.filter(({ id }) => members.includes(id)), voters, promoting: [] })

/**
 * The membership that a sole survivor leads after a majority was lost for good. The other survivors learn from it and
 * then vote. The survivor must stand for election alone, so a priority of 0 becomes 1.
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

/** The new voters alone, after a joint membership (§4.3). */
export const leave = (joint: Membership): Membership => ({ ...joint, outgoing: [], departing: [] })

// `effect-raft/engine` exports one module `Membership` with both.
export * from "./Membership.ts"
