/**
 * The engine clock: monotonic milliseconds that keep advancing while the machine is suspended.
 *
 * A platform's monotonic clock may stop during a suspension, so a leader could wake up and treat an expired lease as
 * valid. This clock therefore also reads the wall clock: if the wall clock runs ahead of the monotonic clock, the
 * difference counts as elapsed time. If the wall clock was merely set forward, the cost is one unnecessary leadership
 * confirmation. Setting the wall clock back has no effect.
 *
 * A follower promises its leader to reject candidates for an election timeout, and a wall clock jump must not end that
 * promise early. `slept` is the time added from the wall clock, and `Engine.sleep` extends the promise by that amount.
 */
import type * as Clock from "effect/Clock"
import { nowOf } from "../../shared/Monotonic.ts"

/** The maximum expected delay between reading the two clocks, in milliseconds. */
const tolerance = 20

export class EngineClock {
  private readonly clock: Clock.Clock
  /** How far the wall clock was ahead of the monotonic one when both were last read. */
  private ahead: number
  private asleep = 0

  constructor(clock: Clock.Clock) {
    this.clock = clock
    this.ahead = clock.currentTimeMillisUnsafe() - this.monotonic()
  }

  now(): number {
    const monotonic = this.monotonic()
    const ahead = this.clock.currentTimeMillisUnsafe() - monotonic
    if (ahead - this.ahead <= 2 * tolerance) this.ahead = ahead
    // Count the jump only if the process was not paused between the readings of the two clocks.
    else if (this.monotonic() - monotonic <= tolerance) {
      this.asleep += ahead - this.ahead
      this.ahead = ahead
    }
    return monotonic + this.asleep
  }

  /** How many milliseconds `now` has added so far because the wall clock ran ahead. Never decreases. */
  get slept(): number {
    return this.asleep
  }

  private monotonic(): number {
    return nowOf(this.clock)
  }
}
