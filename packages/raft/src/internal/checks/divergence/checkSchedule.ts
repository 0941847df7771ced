/**
 * The leader's schedule for divergence checks.
 *
 * Capturing a state is free, but hashing it takes as long as writing a snapshot. The leader therefore spaces the checks
 * so that hashing takes at most 1% of the time.
 */
import type { Index } from "../../../engine/data/LogPosition.ts"
import { TimeBudget } from "../../primitives/timeBudget.ts"

/**
 * The interval between checks, in milliseconds. It starts short because most divergence comes with a new version and
 * shows immediately.
 */
const minInterval = 10
export const maxInterval = 1000

/** The leader repeats an unanswered request after this many milliseconds, because a member may have been down. */
export const responseTimeout = 10_000

/** An urgent check is repeated after this many milliseconds if no quorum has responded. */
export const urgentTimeout = 250

export class CheckSchedule {
  /** The index that this node last requested as the leader, and when. */
  lastRequest: { readonly after: Index; readonly at: number } = { after: 0, at: 0 }
  /** The slowest member's hashing time in the latest check, in milliseconds. */
  slowest = { after: 0, took: 0 }
  interval = minInterval
  /** Whether a member waits for the next check. */
  isUrgent = false
  private readonly budget = new TimeBudget()

  /** When a check at index `after` is due. `hasQuorum` reports whether a quorum has responded at an index. */
  dueAt(after: Index, hasQuorum: (index: Index) => boolean): number {
    const { lastRequest } = this
    const isNew = after > lastRequest.after
    if (this.isUrgent) return lastRequest.at + (isNew && hasQuorum(lastRequest.after) ? 0 : urgentTimeout)
    return isNew
      ? Math.max(this.budget.exhaustedUntil, lastRequest.at + this.interval)
      : lastRequest.at + responseTimeout
  }

  onRequested(after: Index, now: number): void {
    this.lastRequest = { after, at: now }
    this.isUrgent = false
    this.interval = Math.min(maxInterval, 2 * this.interval)
  }

  /** Charges a check to the time budget. Members hash concurrently, so only the slowest one is charged. */
  charge(after: Index, took: number, now: number): void {
    const before = after > this.slowest.after ? 0 : after === this.slowest.after ? this.slowest.took : took
    if (took <= before) return
    this.slowest = { after, took }
    this.budget.charge(took - before, now)
  }
}
