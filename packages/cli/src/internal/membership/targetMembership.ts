/**
 * The membership that a cluster is on its way to, and steps from there.
 *
 * New members may still be learning the log when an operator asks for the next change. `Replace` names all members and
 * voters, so it has to name those as well.
 */
import type { LogPosition, Membership } from "effect-raft/engine"
import { type Failure, nothingChanged } from "../terminal/failure.ts"

type Replace = Extract<Membership.Change, { readonly _tag: "Replace" }>

/** The members and voters once everything that has begun is done. */
export const of = ({ members, promoting, replacement, voters }: Membership.Membership): Replace =>
  replacement === undefined
    ? { _tag: "Replace", members, voters: [...voters, ...promoting] }
    : {
      _tag: "Replace",
      members: members.filter(({ id }) => replacement.members.includes(id)),
      voters: replacement.voters
    }

const isMember = ({ members }: Replace, id: LogPosition.NodeId) => members.some((member) => member.id === id)

/** One member has another address. */
export const move = (goal: Replace, id: LogPosition.NodeId, address: string): Replace | Failure =>
  isMember(goal, id)
    ? { ...goal, members: goal.members.map((member) => member.id === id ? { ...member, address } : member) }
    : nothingChanged(`${id} is not a member`)

/** A new member takes the place of another one, with its vote, priority and metadata. */
export const replace = (
  membership: Membership.Membership,
  old: LogPosition.NodeId,
  id: LogPosition.NodeId,
  address: string
) => {
  const goal = of(membership)
  if (old === id) return nothingChanged(`the new node needs another name, because the members know ${old} by its disk`)
  const before = goal.members.find((member) => member.id === old)
  const after = goal.members.find((member) => member.id === id)
  if (before === undefined) {
    if (after?.address === address) return goal
    const next = membership.members.some((member) => member.id === old) ? membership.promoting.join(" and ") : ""
    return nothingChanged(
      next === ""
        ? `${old} is not a member`
        : `${next} is about to take the place of ${old}, and still learns the log. To give that up, remove ${next}`
    )
  }
  if (after !== undefined) return nothingChanged(`${id} is a member already. To give up ${old}, remove it`)
  const { incarnation: _, ...described } = before
  return {
    ...goal,
    members: goal.members.map((member) => member.id === old ? { ...described, id, address } : member),
    voters: goal.voters.map((voter) => voter === old ? id : voter)
  }
}

/**
 * Removes a member. If it was to take the place of another one, that is given up first, and the other one stays. With
 * `Remove` alone, both would leave.
 */
export const remove = (
  { members, promoting, replacement, voters }: Membership.Membership,
  id: LogPosition.NodeId
): Membership.Change =>
  replacement !== undefined && promoting.includes(id)
    ? { _tag: "Replace", members, voters }
    : { _tag: "Remove", id }
