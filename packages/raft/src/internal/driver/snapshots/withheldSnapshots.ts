/** Withholds the snapshot of an outvoted leader, and delays any other until the members have compared their states. */
import * as Log from "../../../engine/data/Log.ts"
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import { isVoter, isWitness } from "../../../engine/data/membership/Membership.ts"
import type { InstallSnapshot } from "../../../engine/data/Message.ts"
import type { State } from "../../../engine/data/State.ts"
import type { StateGuard } from "../../checks/stateGuard.ts"
import { respondingFollowers } from "../../machine/stateHolders.ts"

/** The members, apart from `to`, that can report a state hash. */
const peersOf = (state: State, to: NodeId): ReadonlyArray<NodeId> =>
  respondingFollowers(state).flatMap(({ id, isBlocked }) => id === to || isBlocked ? [] : [id])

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
  const peers = peersOf(state, to)
  const isLast = offset + length >= snapshot.size
  if (guard.check.awaitsComparison(snapshot.index, peers)) return isLast
  if (isLast && peers.length > 0 && isVoter(membership, to)) guard.rebuild?.verifyOnSend.request(snapshot)
  return false
}
