/**
 * The clock of the engine: milliseconds that never run backwards, and go on while the machine is suspended.
 *
 * A platform's monotonic clock may stand still during a suspension. A leader would then wake up and believe that its
 * lease is still valid. So this clock also watches the wall clock: if the wall clock runs ahead of the monotonic one,
 * the difference counts as time that has passed. If somebody has only set the wall clock forward, a leader asks the
 * others once without need. Setting it back has no effect.
 *
 * A follower promises its leader to refuse candidates for an election timeout. A wall clock that was set forward must
 * not end that promise early. So `slept` counts the time that was added from the wall clock, and `Engine.sleep` extends
 * the promise by it.
 */
import type * as Clock from "effect/Clock"
import { nowOf } from "../../shared/Monotonic.ts"

/** The two clocks are read one after the other. This many milliseconds may pass between the two readings. */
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
    // If the process was paused between the two readings, their difference means nothing.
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
