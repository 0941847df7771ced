/** Decides whether a snapshot has passed its state machine's own checks, such as the comparison of SQL indexes. */
import { Log } from "effect-raft/engine"
import * as Checksum from "effect-raft/shared/Checksum"

/** Every version that supports this feature level runs those checks before it completes a snapshot. */
const checkingLevel = 2

/**
 * A restored snapshot does not count, because a restore can skip the checks. It lacks `lastChange`, which a member sets
 * in each snapshot that it takes.
 */
export const isChecked = (snapshot: Log.Snapshot): boolean => {
  const { format = 0, lastChange } = snapshot.membership
  return format >= checkingLevel && lastChange !== undefined && !Checksum.isMissing(snapshot)
}

/** The same rule for an older snapshot, whose membership is not stored. No entry precedes a restored snapshot. */
export const isCheckedAt = (log: Log.Log, index: number): boolean =>
  index > log.boundary.index && (Log.membershipAt(log, index).format ?? 0) >= checkingLevel
