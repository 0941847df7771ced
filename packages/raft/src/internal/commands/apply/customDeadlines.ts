/**
 * The deadlines of a custom state machine. The node sees only the results of its `due`, so the one problem that it can
 * report is a backlog that does not end.
 */
import * as Function from "effect/Function"
import { backlogStartAfter, type WatchedDeadlines } from "../../machine/deadlines.ts"

/** `due` may scan the whole state. One extra scan in this many milliseconds is enough for the alarm. */
const scanInterval = 1000

export class CustomDeadlines implements WatchedDeadlines {
  readonly id = "the state machine"
  readonly handler = "wake"
  readonly futileCalls = 0
  readonly problemAt = Function.constUndefined
  onProblem: (() => void) | undefined
  /** The most recent result of `due`. */
  deadline = Number.POSITIVE_INFINITY
  private backlogStart: number | undefined
  private scannedAt = Number.NEGATIVE_INFINITY

  overdueAt(now: number): number {
    return Math.max(0, now - this.deadline)
  }

  backlogStartAt(now: number): number | undefined {
    return this.deadline <= now ? this.backlogStart : undefined
  }

  /** Must follow a call of `wake`, before commands can make something else due. `scan` calls `due`. */
  woke(now: number, scan: () => number): void {
    if (now - this.scannedAt < scanInterval) return
    this.scannedAt = now
    this.backlogStart = backlogStartAfter(this.backlogStart, now, scan())
    if (this.backlogStart !== undefined) this.onProblem?.()
  }
}
