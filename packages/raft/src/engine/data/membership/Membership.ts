/**
 * The members of the cluster, and which of them vote (§4.1).
 *
 * A membership is also the address book. A cluster goes from one set of voters to another by way of a joint membership
 * (§4.3): `voters` are the new ones, `outgoing` the old ones, and every decision needs a majority of each. Nodes that
 * belong only to the old membership are `departing`, and can still be reached. A member that does not vote is a
 * learner. A learner that is `promoting` votes as soon as its log has caught up (§4.2.1). A node without a membership
 * is passive: it follows any leader and never stands for election.
 */
import * as Equal from "effect/Equal"
import type { Index, NodeId } from "../LogPosition.ts"
import { isSameDescription, type Member, priorityOf, sortById } from "./Member.ts"

export type { Member } from "./Member.ts"

/** The ids of the members and voters that a `Replace` leads to. */
export interface Replacement {
  readonly members: ReadonlyArray<NodeId>
  readonly voters: ReadonlyArray<NodeId>
}

export interface Membership {
  /** Every member, voting or not, ordered by id. */
  readonly members: ReadonlyArray<Member>
  /** The members that vote, ordered by id. */
  readonly voters: ReadonlyArray<NodeId>
  /** The voters of the membership that is being left; empty unless two are in force. */
  readonly outgoing: ReadonlyArray<NodeId>
  /** Members of the membership that is being left who are not in the new one. */
  readonly departing: ReadonlyArray<Member>
  /** Learners that become voters once they have caught up. The leader promotes them, also one that is elected later. */
  readonly promoting: ReadonlyArray<NodeId>
  /**
   * Takes over once all who are promoting have caught up. Older versions do not know it: if one leads meanwhile, it
   * promotes the learners one by one, and removes nobody.
   */
  readonly replacement?: Replacement
  /**
   * Which kinds of entries the log may hold from this membership on. Absent in clusters whose members cannot all read
   * format 1. Later memberships keep it.
   */
  readonly format?: number
  /**
   * The random number that names the cluster, from 2 to 2⁵³ − 1. The first leader draws it. Later memberships keep it.
   */
  readonly origin?: number
  /**
   * The election timeout that the members have agreed on: the shortest in their settings. A node whose log holds this
   * membership waits at least so long before it votes for another leader, also after a restart with a shorter setting.
   * Leases rely on it.
   */
  readonly electionTimeout?: number
  /**
   * The entry with the last change that an operator asked for. Only the boundary of a log and a snapshot name it,
   * because the log may no longer hold that entry. Absent if an earlier version has written them.
   */
  readonly lastChange?: Index
}

/** The changes that an operator can ask for. */
export type Change =
  | { readonly _tag: "AddVoter"; readonly member: Member }
  | { readonly _tag: "AddLearner"; readonly member: Member }
  | { readonly _tag: "Promote"; readonly id: NodeId }
  | { readonly _tag: "Demote"; readonly id: NodeId }
  | { readonly _tag: "Remove"; readonly id: NodeId }
  /** Goes to any other members and voters. The new ones learn the log first, and then take over together. */
  | { readonly _tag: "Replace"; readonly members: ReadonlyArray<Member>; readonly voters: ReadonlyArray<NodeId> }

/** The membership of a node that has not been told of any. */
export const none: Membership = { members: [], voters: [], outgoing: [], departing: [], promoting: [] }

/** A membership in which every member votes. */
export const make = (members: ReadonlyArray<Member>): Membership => {
  const sorted = sortById(members)
  return { ...none, members: sorted, voters: sorted.map((member) => member.id) }
}

export const isJoint = (membership: Membership): boolean => membership.outgoing.length > 0

export const isVoter = (membership: Membership, id: NodeId): boolean =>
  membership.voters.includes(id) || membership.outgoing.includes(id)

export const isMember = (membership: Membership, id: NodeId): boolean =>
  membership.members.some((member) => member.id === id)

/** The member with this id, also while it is departing. */
export const find = ({ departing, members }: Membership, id: NodeId): Member | undefined => {
  for (const member of members) if (member.id === id) return member
  for (const member of departing) if (member.id === id) return member
  return undefined
}

/** Whether `id` keeps no payloads. */
export const isWitness = (membership: Membership, id: NodeId): boolean => find(membership, id)?.isWitness === true

/** Whether `id` stands for election when nobody leads. */
export const mayLead = (membership: Membership, id: NodeId): boolean => priority(membership, id) > 0

/** The priority of `id`. */
export const priority = (membership: Membership, id: NodeId): number => {
  const member = find(membership, id)
  return member === undefined ? 1 : priorityOf(member)
}

/** How many priorities above that of `id` there are among the voters. */
export const rank = (membership: Membership, id: NodeId): number => {
  const { members, voters } = membership
  const own = priority(membership, id)
  const above = members.filter((each) => priorityOf(each) > own && voters.includes(each.id)).map(priorityOf)
  return new Set(above).size
}

/** Whether `id` decides everything alone. */
export const isSoleVoter = (membership: Membership, id: NodeId): boolean =>
  membership.voters.length === 1 && membership.voters[0] === id && !isJoint(membership)

/** All nodes that messages are sent to: the members and the departing ones. */
export const reachable = (membership: Membership): ReadonlyArray<Member> =>
  membership.departing.length === 0 ? membership.members : [...membership.members, ...membership.departing]

/** All nodes that `self` sends messages to. */
export const others = (membership: Membership, self: NodeId): ReadonlyArray<NodeId> =>
  reachable(membership).filter((member) => member.id !== self).map((member) => member.id)

/** Whether two lists without repetitions hold the same ids, in any order. */
export const isSameSet = (left: ReadonlyArray<NodeId>, right: ReadonlyArray<NodeId>): boolean =>
  left.length === right.length && left.every((id) => right.includes(id))

/**
 * Whether `after` may be the next membership in the log after `before`: with the same voters, from one set of voters to
 * a joint membership, or from that to the new voters alone (§4.3). Any membership may follow none.
 */
export const mayFollow = (before: Membership, after: Membership): boolean => {
  if (before.members.length === 0) return true
  if (isJoint(before)) return !isJoint(after) && isSameSet(before.voters, after.voters)
  return isSameSet(before.voters, isJoint(after) ? after.outgoing : after.voters)
}

/** The same membership, with the disks that a leader has seen written down beside the members that had none. */
export const record = (current: Membership, seen: (id: NodeId) => number | undefined): Membership => ({
  ...current,
  members: current.members.map((member) => {
    const incarnation = member.incarnation ?? seen(member.id)
    return incarnation === undefined ? member : { ...member, incarnation }
  })
})

/**
 * Whether the two differ in nothing but disks that `record` has added. Compared by value: memberships cross the wire.
 */
export const isRecorded = (before: Membership, after: Membership): boolean =>
  isSameSet(before.voters, after.voters) && isSameSet(before.promoting, after.promoting)
  && Equal.equals(before.replacement, after.replacement)
  && !isJoint(before) && !isJoint(after) && before.members.length === after.members.length
  && before.members.every((member) => {
    const same = find(after, member.id)
    return same !== undefined && isSameDescription(member, same)
      && (member.incarnation === undefined || member.incarnation === same.incarnation)
  })
