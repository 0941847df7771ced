/** Asserts that the serving status equals the applier's getters. */
import type { Applier } from "./applier.ts"
import { damagedError } from "./health/divergenceAdvice.ts"
import { trackStatus } from "./servingStatus.ts"

export const statusAssertion = (applier: Applier): () => void => {
  const current = trackStatus({
    get halt() {
      if (applier["isDiverged"]) return applier["queryError"] === damagedError ? "Damaged" : "Diverged"
      return applier.blocked.isOpen() ? "Blocked" : undefined
    },
    get haltReason() {
      return applier["log"].blocked
    },
    get quarantine() {
      return applier["quarantine"]
    },
    get fetch() {
      return applier["fetch"]
    },
    get replay() {
      return applier.replay
    }
  })
  return () => {
    const [status, reads] = [current(), applier["reads"]["options"]]
    const [isUnverified, isFetching] = [applier.replay?.isUnverified === true, applier["fetch"]?.isActive === true]
    const expected = {
      ...status,
      reads: reads.rejection() ?? (reads.isReleased() ? "Serve" : "Hold"),
      changes: applier["isDiverged"] || !applier["mayServe"] ? "Hold" : "Serve",
      replies: isFetching || (isUnverified && applier.isBlocked) ? "Discard" : isUnverified ? "Hold" : "Serve",
      noSnapshot: applier["snapshotRejection"],
      isBlocked: applier.isBlocked,
      reason: applier.blockedReason
    }
    const values = Object.values(status)
    if (Object.values(expected).every((value, i) => value === values[i])) return
    throw new Error(`the status is ${JSON.stringify(status)}, but the getters give ${JSON.stringify(expected)}`)
  }
}
