/**
 * The deadlines of a custom state machine. The node sees only the results of its `due`, so the one problem that it can
 * report is a backlog that does not end.
 */
import * as Function from "effect/Function"
import { backlogStartAfter, type Deadlines } from "../../machine/deadlines.ts"

export class CustomDeadlines implements Deadlines {
  readonly id = "the state machine"
  readonly handler = "wake"
  readonly futileCalls = 0
  readonly problemAt = Function.constUndefined
  onProblem: (() => void) | undefined
  /** The most recent result of `due`. */
  deadline = Number.POSITIVE_INFINITY
  private backlogStart: number | undefined

  overdueAt(now: number): number {
    return Math.max(0, now - this.deadline)
  }

  backlogStartAt(now: number): number | undefined {
    return this.deadline <= now ? this.backlogStart : undefined
  }

  /** Records the result of `due` after a call of `wake`, and before commands can make something else due. */
  woke(now: number, due: number): void {
    this.backlogStart = backlogStartAfter(this.backlogStart, now, due)
    if (this.backlogStart !== undefined) this.onProblem?.()
  }
}
