/**
 * Computes when the next time-driven state change is due.
 *
 * The state machine may have to scan its whole state to find that time. A cooldown therefore follows each slow scan.
 * During the cooldown, the node applies commands without scanning again. A change is then late by at most
 * `cooldown.maxMillis`.
 */
import type { EngineClock } from "../../primitives/engineClock.ts"

/** The cooldown lasts `factor` times as long as the preceding scan, up to `maxMillis`. */
const cooldown = { factor: 10, maxMillis: 50 }

/** If the state machine still reports a past due time, the leader logs the next tick after this many milliseconds. */
const overdueDelay = 1000

export class NextDue {
  private readonly clock: Pick<EngineClock, "now">
  private cooldownUntil = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<EngineClock, "now">) {
    this.clock = clock
  }

  /**
   * Returns the cluster time at which the leader must log a tick. `scan` queries the state machine. `hasJustRun` means
   * that the state machine has just made all changes that were due.
   */
  after(now: number, hasJustRun: boolean, scan: () => number): number {
    const start = this.clock.now()
    // During the cooldown, skip the scan and request a tick at the cooldown's end. The tick triggers the next scan.
    if (start < this.cooldownUntil) return now + Math.ceil(this.cooldownUntil - start)
    const due = scan()
    const end = this.clock.now()
    this.cooldownUntil = end + Math.min(cooldown.maxMillis, cooldown.factor * (end - start))
    // Delay the next tick if the due time is still in the past, so that the leader does not log ticks in a busy loop.
    return hasJustRun && due <= now ? now + overdueDelay : due
  }
}
