/**
 * The clocks of one machine. The monotonic clock has its own rate, and stands still while the machine is suspended. The
 * wall clock goes on meanwhile, and can be set.
 */
import type * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"

export class SkewedClock {
  /** The rate of the machine's clocks. Set it by `setRate`. */
  #rate = 1
  #base = 0
  #monotonic = 0
  #suspended = 0
  #wall = 0
  /** Whether the wall clock goes on while the machine is suspended. */
  isWallTruthful = true
  /** By how much the clocks run too fast. */
  exaggeration = 1

  /** Reads the true time in milliseconds. */
  readonly #now: () => number

  constructor(now: () => number) {
    this.#now = now
  }

  /** The time by the machine's rate, including suspensions, in milliseconds. */
  #elapsed(): number {
    return this.#monotonic + (this.#now() - this.#base) * this.#rate
  }

  setRate(rate: number): void {
    this.#monotonic = this.#elapsed()
    this.#base = this.#now()
    this.#rate = 1 + (rate - 1) * this.exaggeration
  }

  /** Sets the wall clock, as a person could. */
  jump(millis: number): void {
    this.#wall += millis
  }

  /** Records a suspension of this length. */
  suspended(millis: number): void {
    this.#suspended += millis * this.#rate
    if (!this.isWallTruthful) this.#wall -= millis * this.#rate
  }

  /** The clocks of a process. `base` is the clock by which it sleeps. */
  over(base: Clock.Clock): Clock.Clock {
    const millis = () => this.#elapsed() + this.#wall
    const nanos = (millis: number) => BigInt(Math.floor(millis * 1000)) * 1000n
    const wall = () => nanos(millis())
    const monotonic = () => nanos(this.#elapsed() - this.#suspended)
    return {
      currentTimeMillisUnsafe: () => Math.floor(millis()),
      currentTimeMillis: Effect.sync(() => Math.floor(millis())),
      currentTimeNanosUnsafe: wall,
      currentTimeNanos: Effect.sync(wall),
      monotonicTimeNanosUnsafe: monotonic,
      monotonicTimeNanos: Effect.sync(monotonic),
      sleep: (duration) => {
        const wanted = Duration.toMillis(duration)
        return base.sleep(Duration.millis(Number.isFinite(wanted) ? Math.ceil(wanted / this.#rate) : wanted))
      }
    }
  }
}
