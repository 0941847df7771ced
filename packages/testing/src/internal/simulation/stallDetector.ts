/** Detects that a simulated program will never finish, even while other processes keep running. */
import type { Owner, SimulatedScheduler } from "./scheduler.ts"

/** How long the program may be idle before it is suspected of stalling, in milliseconds. */
const idleTimeout = 3_600_000

/** The maximum number of consecutive checks at the same virtual time. */
const maxChecksAtSameTime = 100

export class StallDetector {
  private readonly scheduler: SimulatedScheduler
  private readonly main: Owner
  private lastCheck = { time: -1, checks: 0 }
  /** `since` is the start of the idle period. `timers` counts the timers created before `idleTimeout` expired. */
  private waiting: { readonly since: number; readonly timers: number } | undefined

  constructor(scheduler: SimulatedScheduler, main: Owner) {
    this.scheduler = scheduler
    this.main = main
  }

  /** Returns the reason for a stall, or undefined if there is none. Call it periodically. */
  check(): string | undefined {
    const { now } = this.scheduler.time
    this.lastCheck = { time: now, checks: this.lastCheck.time === now ? this.lastCheck.checks + 1 : 0 }
    if (this.lastCheck.checks > maxChecksAtSameTime) return "the program never sleeps, so virtual time cannot advance"
    return this.isBlockedForever() ? "the program has been blocked for hours, and nothing can wake it" : undefined
  }

  /**
   * After the program has been idle for `idleTimeout`, a pending timer of another process could still wake it. Returns
   * true once all those timers have fired and the program is still idle. Timers created later are ignored.
   */
  private isBlockedForever(): boolean {
    const { scheduler: { time }, main } = this
    const since = main.ranAt ?? 0
    if (time.now - since < idleTimeout || time.countOf(main) > 0) return false
    if (this.waiting?.since !== since) this.waiting = { since, timers: time.count }
    return !time.hasEarlier(this.waiting.timers, ({ owner }) => owner.status === "running")
  }
}
