/** Limits recurring background work, such as hashing or saving a state, to 1% of the time. */

/** The burst allowance, in milliseconds of work, lets the first runs on a small state start without delay. */
const [fraction, burstMillis] = [0.01, 500] as const

export class TimeBudget {
  /** The work must not start again before this time. */
  exhaustedUntil = Number.NEGATIVE_INFINITY

  charge(millis: number, now: number): void {
    this.exhaustedUntil = Math.max(this.exhaustedUntil, now - burstMillis / fraction) + millis / fraction
  }
}
