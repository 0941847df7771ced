/**
 * The cluster time that queries see on this node.
 *
 * Commands see the timestamp that the leader attached to them. A query sees the latest such timestamp plus the local
 * time elapsed since. As in the cluster clock, periods without a leader do not count.
 *
 * Query time is monotonic on each node. It never reaches the due time of a pending change, so no query sees expired
 * data. For example, if a lock expires at 5000, queries see at most 4999 until the node has applied the expiry.
 */
import type * as Clock from "effect/Clock"
import type { State } from "../../../engine/data/State.ts"
import { nowOf } from "../../../shared/Monotonic.ts"
import { hasSessions } from "../commandRouter.ts"
import type { SessionTable } from "../sessions/sessionTable.ts"

export class QueryTime {
  private readonly clock: Clock.Clock
  private readonly sessionTable: Pick<SessionTable, "now">
  /** The total time with a known leader before the current period, in milliseconds. */
  private earlierLeaderMillis = 0
  /** When the current period with a known leader started; undefined if there is no leader. */
  private leaderSince: number | undefined
  /** The total time spent with a known leader, as of the last advance of the cluster time. */
  private leaderMillisAtAdvance = 0
  /** Whether the cluster clock has started. It starts at 0, once all members support it. */
  private hasStarted = false
  private lastReturned = 0
  private due = Number.POSITIVE_INFINITY

  constructor(clock: Clock.Clock, sessionTable: Pick<SessionTable, "now">) {
    this.clock = clock
    this.sessionTable = sessionTable
  }

  /** Must be called after each loop iteration. */
  onIteration(state: State): void {
    const { leader } = state
    if ((leader !== undefined) !== (this.leaderSince !== undefined)) {
      this.earlierLeaderMillis = this.leaderMillis
      this.leaderSince = leader === undefined ? undefined : nowOf(this.clock)
    }
    if (this.hasStarted || !hasSessions(state)) return
    this.hasStarted = true
    if (this.sessionTable.now === 0) this.advance()
  }

  /** Called when the cluster time in the session table advances. */
  advance(): void {
    this.leaderMillisAtAdvance = this.leaderMillis
  }

  /** Records the cluster time of the next time-driven state change. */
  setDue(time: number): void {
    this.due = time
  }

  get now(): number {
    const { due, sessionTable: { now: last } } = this
    if (!this.hasStarted) return last
    const time = Math.floor(last + this.leaderMillis - this.leaderMillisAtAdvance)
    this.lastReturned = Math.max(this.lastReturned, last, Math.min(time, Math.ceil(due) - 1))
    return this.lastReturned
  }

  private get leaderMillis(): number {
    return this.earlierLeaderMillis + (this.leaderSince === undefined ? 0 : nowOf(this.clock) - this.leaderSince)
  }
}
