/** Which members run a state machine. */
import type { NodeId } from "../../engine/data/LogPosition.ts"
import { type Membership, reachable } from "../../engine/data/membership/Membership.ts"

/** The members that hold state, which excludes witnesses. */
export const membersOf = (membership: Membership): ReadonlyArray<NodeId> =>
  reachable(membership).flatMap(({ id, isWitness }) => isWitness === true ? [] : [id])

/** Whether `id` is the only member that holds a state. */
export const isSoleMember = (membership: Membership, id: NodeId): boolean => {
  const members = membersOf(membership)
  return members.length === 1 && members[0] === id
}
