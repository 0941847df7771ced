/**
 * The deadlines of a custom state machine. The node sees only the results of its `due`, so the one problem that it can
 * report is a backlog that does not end. `due` may scan the whole state, so the node makes no call for this purpose.
 */
import * as Function from "effect/Function"
import { backlogStartAfter, type WatchedDeadlines } from "../../machine/deadlines.ts"

export class CustomDeadlines implements WatchedDeadlines {
  readonly id = "the state machine"
  readonly handler = "wake"
  readonly futileCalls = 0
  readonly problemAt = Function.constUndefined
  onProblem: (() => void) | undefined
  private deadline = Number.POSITIVE_INFINITY
  private backlogStart: number | undefined

  overdueAt(now: number): number {
    return Math.max(0, now - this.deadline)
  }

  backlogStartAt(): number | undefined {
    return this.backlogStart
  }

  /** Records what `due` has returned at the cluster time `now`. */
  record(now: number, due: number): void {
    const isBehind = this.backlogStart !== undefined
    this.deadline = due
    this.backlogStart = backlogStartAfter(this.backlogStart, now, due)
    // Every call of `wake` follows one such result, so only a second in a row shows a backlog.
    if (isBehind && this.backlogStart !== undefined) this.onProblem?.()
  }
}
