/**
 * How long a snapshot waits for a comparison before it is sent. The wait is limited, because the quorum may need the
 * receiver. Its end confirms nothing: the receiver's state stays marked as a copy.
 */
import type { Index } from "../../../engine/data/LogPosition.ts"
import { sleepFactor } from "./hashState.ts"

/** The wait in milliseconds, in addition to two comparisons. That is long enough to detect a mismatch. */
const snapshotTimeout = 3000

export class SnapshotDeadline {
  private waiting: { readonly index: Index; readonly until: number } | undefined

  /**
   * Returns whether this snapshot was not waiting yet. One that replaces a waiting snapshot inherits its deadline. If
   * the deadline restarted, a node under load would never complete a transfer.
   */
  start(index: Index, hashMillis: number, now: number): boolean {
    if (this.waiting?.index === index) return false
    const previous = this.waiting?.until ?? Number.NEGATIVE_INFINITY
    const timeout = snapshotTimeout + 2 * (1 + sleepFactor) * hashMillis
    this.waiting = { index, until: now < previous + snapshotTimeout ? previous : now + timeout }
    return true
  }

  hasPassed(now: number): boolean {
    return now >= (this.waiting?.until ?? now)
  }

  clear(): void {
    this.waiting = undefined
  }
}
