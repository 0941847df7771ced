/**
 * Validates user-supplied members before they enter the log.
 *
 * The engine validates IDs, attributes and `host:port`, and the transport may add its own rules for addresses. Members
 * that are already in the log are not validated again.
 */
import * as Log from "../../engine/data/Log.ts"
import { isSameDescription, type Member, priorityOf } from "../../engine/data/membership/Member.ts"
import { type Change, find, type Membership } from "../../engine/data/membership/Membership.ts"
import * as MemberValidation from "../../engine/data/membership/MemberValidation.ts"
import type { State } from "../../engine/data/State.ts"
import type { Connection } from "../../Transport.ts"

const validateForTransport = (members: ReadonlyArray<Member>, connection: Connection): string | undefined => {
  for (const member of members) {
    const problem = connection.faultOfMember?.(member)
    if (problem !== undefined) return `${member.id}: ${problem}`
  }
  return undefined
}

/**
 * Returns why these initial members are invalid. Undefined if they are valid or the node already belongs to a cluster.
 */
export const validateInitialMembers = (
  { log }: State,
  bootstrap: Membership | undefined,
  connection: Connection
): string | undefined => {
  if (bootstrap === undefined || log.last > 0) return undefined
  const { members } = bootstrap
  if (!members.some((member) => priorityOf(member) > 0)) return "no initial member can become leader"
  // No node connects to a sole initial member, so its address is not validated.
  if (members.length === 1) {
    return MemberValidation.ofMembers(members.map((member) => ({ ...member, address: "" })), members)
  }
  return MemberValidation.ofMembers(members, members) ?? validateForTransport(members, connection)
}

/** Checks each added or modified member against the transport's rules. Returns the first problem, if any. */
export const validateChange = ({ log }: State, change: Change, connection: Connection): string | undefined => {
  const named = "member" in change ? [change.member] : "members" in change ? change.members : []
  const current = Log.membership(log)
  const changed = named.filter((member) => {
    const before = find(current, member.id)
    return before === undefined || !isSameDescription(before, member)
  })
  return validateForTransport(changed, connection)
}
