/**
 * Builds membership changes from the target membership: the members and voters after all pending changes complete.
 *
 * New members may still be catching up when an operator requests the next change. `Replace` lists all members and
 * voters, so it must include the pending ones.
 */
import type { LogPosition, Membership } from "effect-raft/engine"
import { type Failure, nothingChanged } from "../terminal/failure.ts"

type Replace = Extract<Membership.Change, { readonly _tag: "Replace" }>

/** The members and voters after all pending changes. */
export const of = ({ members, promoting, replacement, voters }: Membership.Membership): Replace =>
  replacement === undefined
    ? { _tag: "Replace", members, voters: [...voters, ...promoting] }
    : {
      _tag: "Replace",
      members: members.filter(({ id }) => replacement.members.includes(id)),
      voters: replacement.voters
    }

const isMember = ({ members }: Replace, id: LogPosition.NodeId) => members.some((member) => member.id === id)

/** Changes one member's address. */
export const move = (target: Replace, id: LogPosition.NodeId, address: string): Replace | Failure =>
  isMember(target, id)
    ? { ...target, members: target.members.map((member) => member.id === id ? { ...member, address } : member) }
    : nothingChanged(`${id} is not a member`)

/** Replaces a member with a new one, which inherits its vote, priority and metadata. */
export const replace = (
  membership: Membership.Membership,
  old: LogPosition.NodeId,
  id: LogPosition.NodeId,
  address: string
) => {
  const target = of(membership)
  if (old === id) return nothingChanged(`the new node needs a different ID, because ${old} is bound to its disk`)
  const before = target.members.find((member) => member.id === old)
  const after = target.members.find((member) => member.id === id)
  if (before === undefined) {
    if (after?.address === address) return target
    const next = membership.members.some((member) => member.id === old) ? membership.promoting.join(" and ") : ""
    return nothingChanged(
      next === ""
        ? `${old} is not a member`
        : `${next} is already replacing ${old} and is still catching up. To cancel, remove ${next}`
    )
  }
  if (after !== undefined) return nothingChanged(`${id} is already a member. To drop ${old}, remove it`)
  const { incarnation: _, ...inherited } = before
  return {
    ...target,
    members: target.members.map((member) => member.id === old ? { ...inherited, id, address } : member),
    voters: target.voters.map((voter) => voter === old ? id : voter)
  }
}

/**
 * Returns the next change needed to remove a member. Suppose that n4 is still catching up to replace n3. A `Remove` of
 * n4 would then remove both nodes. In that case this function returns a `Replace` that cancels the replacement, and the
 * caller removes n4 afterwards.
 */
export const remove = (
  { members, promoting, replacement, voters }: Membership.Membership,
  id: LogPosition.NodeId
): Membership.Change =>
  replacement !== undefined && promoting.includes(id)
    ? { _tag: "Replace", members, voters }
    : { _tag: "Remove", id }
