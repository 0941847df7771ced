/**
 * The time of the cluster that queries get on this node.
 *
 * Commands get the time that the leader has written beside them. Between two of them, a query gets the last one and
 * what has passed since on this node. It leaves out the time without a leader, as the clock of the cluster does.
 *
 * It never goes back on one node. And it does not reach the next change of the state that time brings: no query sees
 * what has ended.
 */
import type * as Clock from "effect/Clock"
import type { State } from "../../../engine/data/State.ts"
import { nowOf } from "../../../shared/Monotonic.ts"
import { hasSessions } from "../forwarding/commandRouter.ts"
import type { SessionTable } from "../sessions/sessionTable.ts"

export class QueryTime {
  private readonly clock: Clock.Clock
  private readonly ledger: Pick<SessionTable, "now">
  /** For how long this node had known a leader when it lost the last one, in milliseconds. */
  private ledBefore = 0
  /** Since when it knows one again; undefined if it knows none. */
  private ledSince: number | undefined
  /** For how long it had known a leader at the last time in the log. */
  private ledAtLast = 0
  /** Whether all members run versions with a clock of the cluster, which begins at 0. */
  private hasBegun = false
  private told = 0
  private due = Number.POSITIVE_INFINITY

  constructor(clock: Clock.Clock, ledger: Pick<SessionTable, "now">) {
    this.clock = clock
    this.ledger = ledger
  }

  /** Must be called after each turn of the loop. */
  onTurn(state: State): void {
    const { leader } = state
    if ((leader !== undefined) !== (this.ledSince !== undefined)) {
      this.ledBefore = this.led
      this.ledSince = leader === undefined ? undefined : nowOf(this.clock)
    }
    if (this.hasBegun || !hasSessions(state)) return
    this.hasBegun = true
    if (this.ledger.now === 0) this.advance()
  }

  /** The ledger has a later time. */
  advance(): void {
    this.ledAtLast = this.led
  }

  /** Records when the state next changes by itself, on the clock of the cluster. */
  setDue(time: number): void {
    this.due = time
  }

  get now(): number {
    const { due, ledger: { now: last } } = this
    if (!this.hasBegun) return last
    const time = Math.floor(last + this.led - this.ledAtLast)
    this.told = Math.max(this.told, last, Math.min(time, Math.ceil(due) - 1))
    return this.told
  }

  private get led(): number {
    return this.ledBefore + (this.ledSince === undefined ? 0 : nowOf(this.clock) - this.ledSince)
  }
}
