/**
 * Checks members that a user names, before they get into the log.
 *
 * The engine checks names, attributes and `host:port`. The transport may have further rules for addresses. Members that
 * the log holds already are not checked again.
 */
import * as Log from "../../engine/data/Log.ts"
import { isSameDescription, type Member, priorityOf } from "../../engine/data/membership/Member.ts"
import { type Change, find, type Membership } from "../../engine/data/membership/Membership.ts"
import * as MemberValidation from "../../engine/data/membership/MemberValidation.ts"
import type { State } from "../../engine/data/State.ts"
import type { Connection } from "../../Transport.ts"

const faultForTransport = (members: ReadonlyArray<Member>, { faultOfMember }: Connection): string | undefined => {
  for (const member of members) {
    const fault = faultOfMember?.(member)
    if (fault !== undefined) return `${member.id}: ${fault}`
  }
  return undefined
}

/**
 * Why this node cannot found a cluster with these members; undefined if it can, or if it belongs to a cluster already.
 */
export const faultOfFounders = (
  { log }: State,
  bootstrap: Membership | undefined,
  connection: Connection
): string | undefined => {
  if (bootstrap === undefined || log.last > 0) return undefined
  const { members } = bootstrap
  if (!members.some((member) => priorityOf(member) > 0)) return "nobody would lead"
  // No node connects to a founder that is alone, so its address does not matter.
  if (members.length === 1) {
    return MemberValidation.ofMembers(members.map((member) => ({ ...member, address: "" })), members)
  }
  return MemberValidation.ofMembers(members, members) ?? faultForTransport(members, connection)
}

/** Why other nodes could not reach a member that a change adds or moves. */
export const faultOfChange = ({ log }: State, change: Change, connection: Connection): string | undefined => {
  const named = "member" in change ? [change.member] : "members" in change ? change.members : []
  const current = Log.membership(log)
  const changed = named.filter((member) => {
    const before = find(current, member.id)
    return before === undefined || !isSameDescription(before, member)
  })
  return faultForTransport(changed, connection)
}
