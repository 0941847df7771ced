/**
 * Says when the state next changes by itself.
 *
 * The state machine may have to look at the whole state for that. So after a look that took long it rests, while
 * commands go on. A change is then late by `longest` at most.
 */
import type { EngineClock } from "../../driver/engineClock.ts"

/** A rest lasts so many times as long as the look before it, and so many milliseconds at most. */
const rest = { share: 10, longest: 50 }

/**
 * If a change is still due after it was made, the leader writes the next time to the log after so many milliseconds.
 */
const overduePause = 1000

export class NextDue {
  private readonly clock: Pick<EngineClock, "now">
  private restsUntil = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<EngineClock, "now">) {
    this.clock = clock
  }

  /**
   * Returns when the leader has to write the time, on the clock of the cluster. `ask` asks the state machine. `isMade`
   * says that it has just made all changes that were due.
   */
  after(now: number, isMade: boolean, ask: () => number): number {
    const begin = this.clock.now()
    // Once the leader has written that time, the node looks again.
    if (begin < this.restsUntil) return now + Math.ceil(this.restsUntil - begin)
    const due = ask()
    const end = this.clock.now()
    this.restsUntil = end + Math.min(rest.longest, rest.share * (end - begin))
    // If the state machine names a past time again, it would do so forever.
    return isMade && due <= now ? now + overduePause : due
  }
}
