/** Withholds the snapshot of an outvoted leader, and delays any other until the members have compared their states. */
import * as FollowerStatus from "../../../engine/data/FollowerStatus.ts"
import * as Log from "../../../engine/data/Log.ts"
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import { isVoter, isWitness } from "../../../engine/data/membership/Membership.ts"
import type { InstallSnapshot } from "../../../engine/data/Message.ts"
import { isLeader, type State } from "../../../engine/data/State.ts"
import type { StateGuard } from "../../checks/stateGuard.ts"

/**
 * The members that can report a state hash. Excludes `to`, witnesses, and members that are unresponsive, blocked or in
 * need of a snapshot.
 */
const peersOf = (state: State, to: NodeId): ReadonlyArray<NodeId> => {
  if (!isLeader(state)) return []
  const { log, now, role, settings } = state
  return role.progress
    .filter(({ heardAt, id, match, readiness }) =>
      id !== to && !isWitness(Log.membership(log), id) && now - heardAt < settings.electionTimeout &&
      match >= log.boundary.index && FollowerStatus.obstacleOf(readiness) !== "Release"
    )
    .map(({ id }) => id)
}

/** Whether the whole snapshot is withheld, because this node was outvoted. A witness receives no state. */
export const isUntrustedFor = ({ snapshotTrust }: StateGuard, { log }: State, to: NodeId): boolean =>
  (snapshotTrust === "Diverged" || snapshotTrust === "Unchecked") && !isWitness(Log.membership(log), to)

/**
 * Whether a chunk is withheld from a member. The members compare their state hashes during the transfer, and only the
 * last chunk waits for the result. Releasing that chunk to a voter triggers `Repair.verify`; see `verifyOnSend.ts`.
 */
export const isWithheld = (
  guard: StateGuard,
  state: State,
  to: NodeId,
  { length, offset, snapshot }: InstallSnapshot
): boolean => {
  const membership = Log.membership(state.log)
  if (isWitness(membership, to)) return false
  if (isUntrustedFor(guard, state, to)) return true
  const [peers, isLast] = [peersOf(state, to), offset + length >= snapshot.size]
  if (guard.check.awaitsComparison(snapshot.index, peers)) return isLast
  if (isLast && peers.length > 0 && isVoter(membership, to)) guard.rebuild?.verifyOnSend.request(snapshot)
  return false
}
