/**
 * The pure rules of `RAFT_AUTO_MEMBERSHIP`. Each returns at most one `Replace`.
 *
 * A node asks for its own place (`join`), because a rollout gives the leader the new list only after the new pods are
 * ready. It stores its list in its member's metadata. The leader chooses the voters from these lists (`resize`), and
 * leaves members without a list alone.
 */
import { Membership } from "effect-raft/engine"
import { hostOf, isManaged, listKey, listOf, predecessorsOf } from "effect-raft/shared/PeerList"
import * as Struct from "effect/Struct"
import { JoinStage } from "./joinStage.ts"

type Member = Membership.Member
export type Replace = Extract<Membership.Change, { readonly _tag: "Replace" }>

/** The leader's committed membership, which is not joint, and the members that it has heard from recently. */
export interface View {
  readonly membership: Membership.Membership
  readonly responding: ReadonlyArray<string>
}

export interface Self {
  readonly id: string
  /** Undefined if the node is not on its own list. */
  readonly address: string | undefined
  /** The names on its list. */
  readonly names: ReadonlyArray<string>
}

const lists = (member: Member, id: string) => listOf(member).includes(hostOf(id))
const idsOf = (members: ReadonlyArray<Member>) => members.map(({ id }) => id)

/** A `Replace` cancels the pending one, so it waits for that, unless a new voter has stopped responding. */
const isCatchingUp = ({ membership: { promoting }, responding }: View) =>
  promoting.length > 0 && promoting.every((id) => responding.includes(id))

/** The names of the voters that a list omits, apart from those that an operator manages. */
export const unlistedVoters = (
  { members, voters }: Membership.Membership,
  names: ReadonlyArray<string>
): ReadonlyArray<string> =>
  idsOf(members.filter(isManaged)).filter((id) => voters.includes(id)).map(hostOf).filter((name) =>
    !names.includes(name)
  )

/** Whether all lists agree about this node. `resize` then removes it only after a further edit of the lists. */
const isAgreed = ({ membership: { members } }: View, id: string): boolean =>
  new Set(members.filter(isManaged).map((member) => lists(member, id))).size === 1

/** Makes `self` the only member with its name. Returns its stage if it has nothing to request. */
export const join = (view: View, self: Self): Replace | JoinStage => {
  const { membership: { members, promoting, voters }, responding } = view
  const predecessors = predecessorsOf(members, self.id)
  const own = members.find(({ id }) => id === self.id)
  const inherited = own ?? (predecessors[0] && Struct.omit(predecessors[0], ["incarnation"]))
  const address = self.address ?? inherited?.address
  if (address === undefined) return JoinStage.Unlisted({ name: hostOf(self.id) })
  if (own?.address === address && predecessors.length === 0 && Membership.isSameSet(listOf(own), self.names)) {
    return isAgreed(view, self.id) ? JoinStage.Joined() : JoinStage.Provisional()
  }
  const running = predecessors.find(({ id }) => responding.includes(id))
  if (running !== undefined) return JoinStage.NameInUse({ by: running.id })
  if (isCatchingUp(view)) {
    return promoting.includes(self.id)
      ? JoinStage.CatchingUp({ predecessors: idsOf(predecessors) })
      : JoinStage.Queued({ behind: promoting })
  }
  // A pending `Replace` keeps its leaving members, so a crash loop without a volume would add one at every start.
  const abandoned = predecessors.find(({ id }) => !voters.includes(id))
  if (abandoned !== undefined && predecessors.length > 1) {
    return { _tag: "Replace", members: members.filter((member) => member !== abandoned), voters }
  }
  const metadata = { ...inherited?.metadata, [listKey]: self.names.join() }
  const others = members.filter((member) => member !== own && !predecessors.includes(member))
  return {
    _tag: "Replace",
    members: [...others, { ...inherited, id: self.id, address, metadata }],
    voters: [...new Set(voters.map((id) => idsOf(predecessors).includes(id) ? self.id : id))]
  }
}

/**
 * The responding members that list themselves become the voters, if they are exactly the list of a responding member.
 * A silent member is then removed, if no responding member lists it.
 *
 * For example, the voters a to e restart in turn with the list a, b, c. After e's restart, a to d list themselves. No
 * member has that list, so nothing changes. After d's restart, a, b and c remain, and become the only voters. Once all
 * have the new list, d and e are removed when they stop.
 */
export const resize = (view: View): Replace | undefined => {
  const { membership: { members, voters }, responding } = view
  const running = members.filter((member) => isManaged(member) && responding.includes(member.id))
  const willing = idsOf(running.filter((member) => lists(member, member.id)))
  const isListed = running.some((member) => Membership.isSameSet(listOf(member), willing.map(hostOf)))
  if (!isListed || isCatchingUp(view)) return undefined
  const kept = members.filter((member) =>
    !isManaged(member) || running.includes(member) || running.some((other) => lists(other, member.id))
  )
  const next = idsOf(kept.filter((member) => (isManaged(member) ? willing : voters).includes(member.id)))
  const isDone = kept.length === members.length && Membership.isSameSet(next, voters)
  return isDone ? undefined : { _tag: "Replace", members: kept, voters: next }
}
