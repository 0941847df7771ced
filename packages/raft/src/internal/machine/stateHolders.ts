/** Which members run a state machine, and can report its hash. */
import * as FollowerStatus from "../../engine/data/FollowerStatus.ts"
import * as Log from "../../engine/data/Log.ts"
import type { NodeId } from "../../engine/data/LogPosition.ts"
import { isWitness, type Membership, reachable } from "../../engine/data/membership/Membership.ts"
import { isLeader, type State } from "../../engine/data/State.ts"

/** The members that hold state, which excludes witnesses. */
export const membersOf = (membership: Membership): ReadonlyArray<NodeId> =>
  reachable(membership).flatMap((member) => member.isWitness === true ? [] : [member.id])

/** Whether `id` is the only member that holds a state. */
export const isSoleMember = (membership: Membership, id: NodeId): boolean => {
  const members = membersOf(membership)
  return members.length === 1 && members[0] === id
}

/** A member that gives no sign for this many milliseconds is not expected to report its hash. */
export const silenceTimeout = 1000

/**
 * On the leader, the followers that hold state, respond, and need no snapshot. One that is blocked usually applies no
 * entries, and so reports no hash.
 */
export const respondingFollowers = (
  state: State
): ReadonlyArray<{ readonly id: NodeId; readonly isBlocked: boolean }> => {
  if (!isLeader(state)) return []
  const { log, now, role, settings } = state
  return role.progress
    .filter(({ heardAt, id, match, mode }) =>
      !isWitness(Log.membership(log), id) && now - heardAt < settings.electionTimeout && match >= log.boundary.index &&
      mode !== "snapshot"
    )
    .map(({ id, readiness }) => ({ id, isBlocked: FollowerStatus.obstacleOf(readiness) === "Release" }))
}
