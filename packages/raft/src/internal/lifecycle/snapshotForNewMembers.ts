/**
 * A new member starts from a snapshot of the state that the leader has served.
 *
 * Suppose that a node charges 100, takes a snapshot, and restarts with a handler that adds a tax. Its replay check
 * starts at the snapshot, so it notices nothing. Two new members that replayed the whole log would charge 120, and
 * outvote it.
 *
 * A recent snapshot also saves time. The log grows with the size of the last snapshot, and replaying small commands
 * takes far longer than copying as many bytes of state.
 */
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import * as Log from "../../engine/data/Log.ts"
import type { Index } from "../../engine/data/LogPosition.ts"
import { type Change, isMember } from "../../engine/data/membership/Membership.ts"
import * as Sizes from "../../engine/data/Sizes.ts"
import { isLeader, type State } from "../../engine/data/State.ts"
import { firstKept, isSending } from "../../engine/rules/snapshots/Compaction.ts"
import { type Fatal, MembershipError } from "../../RaftError.ts"
import type { StateGuard } from "../checks/stateGuard.ts"
import type { AdminRequests } from "../driver/requests/adminRequests.ts"
import { isSoleMember } from "../machine/stateHolders.ts"

/** Whether the change adds a member that applies entries. */
const addsState = ({ log }: State, change: Change): boolean => {
  const listed = "member" in change ? [change.member] : "members" in change ? change.members : []
  return listed.some(({ id, isWitness }) => isWitness !== true && !isMember(Log.membership(log), id))
}

/** A replay is long if its entries exceed both this fraction of the snapshot's size and this many bytes. */
const maxReplayFraction = 1 / 4
const minReplayBytes = 1024 * 1024

/** Whether a snapshot that starts now would save a new member a long replay. */
const savesReplay = (state: State): boolean => {
  const { applied, log, settings, snapshot, snapshotRequests, snapshotting } = state
  const isAutomatic = Math.min(settings.snapshotBytes, settings.snapshotEntries) < Number.MAX_SAFE_INTEGER
  const mustWait = snapshotting !== undefined || snapshotRequests.length > 0 || isSending(state)
  // A member gets no snapshot while the log has its first entry.
  const wouldBeSent = firstKept(state, applied) > 0
  const limit = Math.max(minReplayBytes, maxReplayFraction * snapshot.size)
  return isLeader(state) && isAutomatic && !mustWait && wouldBeSent &&
    Sizes.exceed(log.sizes, snapshot.index, applied, limit)
}

/** A node that has just started has nothing new to write yet. These limit the wait for its replay. */
const retryDelay = 50
const maxAttempts = 100

/**
 * Takes a snapshot if the change would let a new member replay entries that an edited handler may apply differently.
 * Also tries to take one if the replay would be long, and the snapshot is still the one at `initial`. The change does
 * not depend on that snapshot's success.
 */
const ensure = Effect.fnUntraced(function*(
  current: { readonly state: State },
  change: Change,
  initial: Index,
  { replay, requiredSnapshot }: Pick<StateGuard, "replay" | "requiredSnapshot">,
  operations: Pick<AdminRequests, "snapshot">
): Effect.fn.Return<void, Fatal | MembershipError> {
  if (!addsState(current.state, change)) return
  const isNeeded = () => {
    if (replay === undefined) return false
    const { state, state: { id, log } } = current
    // Any other node rejects the change.
    const mayLead = isLeader(state) || isSoleMember(Log.membership(log), id)
    return mayLead &&
      (log.boundary.index === 0 || !replay.isChecked || requiredSnapshot.isPending || replay.hasMigratedSnapshot)
  }
  const reject = (reason = "it timed out") => {
    const detail =
      `a new member starts from a snapshot, but ${current.state.id} could not take one: ${reason}. Try again`
    return Effect.fail(new MembershipError({ reason: "Pending", detail }))
  }
  if (!isNeeded() && current.state.snapshot.index === initial && savesReplay(current.state)) {
    yield* Effect.catchTag(operations.snapshot(), "Unknown", () => Effect.void)
  }
  for (let attempts = 0; isNeeded(); attempts++) {
    if (attempts === maxAttempts) return yield* reject()
    if (attempts > 0) yield* Effect.sleep(retryDelay)
    yield* Effect.catchTag(operations.snapshot(), "Unknown", ({ reason }) => reject(reason))
  }
})

/**
 * Returns a function that prepares one change at a time. An operator repeats its request during a slow snapshot. If the
 * repeated request took another snapshot, or did not wait, a snapshot would end during the transfer and restart it.
 */
export const make = (
  current: { readonly state: State },
  guard: Pick<StateGuard, "replay" | "requiredSnapshot">,
  operations: Pick<AdminRequests, "snapshot">
) => {
  const lock = Semaphore.makeUnsafe(1)
  return (change: Change): Effect.Effect<void, Fatal | MembershipError> =>
    addsState(current.state, change)
      ? lock.withPermit(ensure(current, change, current.state.snapshot.index, guard, operations))
      : Effect.void
}
