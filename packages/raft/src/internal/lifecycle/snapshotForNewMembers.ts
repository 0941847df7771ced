/**
 * A new member starts from a snapshot of the state that the leader has served.
 *
 * Suppose that a node charges 100, takes a snapshot, and restarts with a handler that adds a tax. Its replay check
 * starts at the snapshot, so it notices nothing. Two new members that replayed the whole log would charge 120, and
 * outvote it.
 */
import * as Effect from "effect/Effect"
import * as Log from "../../engine/data/Log.ts"
import { type Change, isMember } from "../../engine/data/membership/Membership.ts"
import { isLeader, type State } from "../../engine/data/State.ts"
import { type Fatal, MembershipError } from "../../RaftError.ts"
import type { Applier } from "../driver/applier.ts"
import type { AdminRequests } from "../driver/requests/adminRequests.ts"

/** Whether the change adds a member that applies entries. */
const addsState = ({ log }: State, change: Change): boolean => {
  const listed = "member" in change ? [change.member] : "members" in change ? change.members : []
  return listed.some(({ id, isWitness }) => isWitness !== true && !isMember(Log.membership(log), id))
}

/**
 * Takes a snapshot if the change would let a new member replay entries that an edited handler may apply differently.
 */
export const ensure = (
  state: State,
  change: Change,
  { replay, requiredSnapshot }: Pick<Applier, "replay" | "requiredSnapshot">,
  operations: Pick<AdminRequests, "snapshot">
): Effect.Effect<void, Fatal | MembershipError> => {
  const isReplayUnsafe = replay !== undefined && (state.log.boundary.index === 0 || requiredSnapshot.isPending)
  if (!isReplayUnsafe || !isLeader(state) || !addsState(state, change)) return Effect.void
  return Effect.catchTag(Effect.asVoid(operations.snapshot()), "Unknown", ({ reason = "it timed out" }) => {
    const detail = `a new member starts from a snapshot, but ${state.id} could not take one: ${reason}. Try again`
    return Effect.fail(new MembershipError({ reason: "Pending", detail }))
  })
}
