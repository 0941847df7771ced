/** Measures recurring background work, such as hashing or saving a state, and limits it to 1% of the time. */
import type { EngineClock } from "./engineClock.ts"

const fraction = 0.01

export class TimeBudget {
  /** The work must not start again before this time. */
  exhaustedUntil = Number.NEGATIVE_INFINITY
  private readonly burstMillis: number

  /** The burst allowance, in milliseconds of work, lets the first runs on a small state start without delay. */
  constructor(burstMillis = 500) {
    this.burstMillis = burstMillis
  }

  /** `minPeriod` is the time that this run uses up at least, for work that another resource limits too. */
  charge(millis: number, now: number, minPeriod = 0): void {
    const period = Math.max(minPeriod, millis / fraction)
    this.exhaustedUntil = Math.max(this.exhaustedUntil, now - this.burstMillis / fraction) + period
  }
}

/**
 * The maximum duration recorded for one step, in milliseconds. A longer step probably means that the process was
 * paused, and a pause of 10 s would suspend the work for 1,000 s.
 */
const maxStepMillis = 250

/** Adds up the synchronous steps of a task. Its waits for the disk and for other fibers do not count. */
export class WorkMeter {
  private readonly clock: Pick<EngineClock, "now">
  millis = 0

  constructor(clock: Pick<EngineClock, "now">) {
    this.clock = clock
  }

  step<A>(work: () => A): A {
    const start = this.clock.now()
    const result = work()
    this.millis += Math.min(maxStepMillis, this.clock.now() - start)
    return result
  }

  /** Counts the work that produces each value. */
  *steps<A>(values: () => Iterable<A>): Iterable<A> {
    const iterator = this.step(() => values()[Symbol.iterator]())
    const next = () => iterator.next()
    for (let each = this.step(next); each.done !== true; each = this.step(next)) yield each.value
  }
}
