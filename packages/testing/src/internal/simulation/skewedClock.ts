/**
 * The skewed clocks of one host. The monotonic clock has its own rate and stops while the host is suspended. The wall
 * clock keeps running during a suspension, and can jump.
 */
import type * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"

export class SkewedClock {
  /** The rate of the host's clocks, set by `setRate`. */
  #rate = 1
  #base = 0
  #monotonic = 0
  #suspended = 0
  #wall = 0
  /** Whether the wall clock keeps running while the host is suspended. */
  isWallTruthful = true
  /** A multiplier for the drift passed to `setRate`. */
  exaggeration = 1

  /** Reads the true time in milliseconds. */
  readonly #now: () => number

  constructor(now: () => number) {
    this.#now = now
  }

  /** Returns the elapsed milliseconds at the host's rate, including suspensions. */
  #elapsed(): number {
    return this.#monotonic + (this.#now() - this.#base) * this.#rate
  }

  setRate(rate: number): void {
    this.#monotonic = this.#elapsed()
    this.#base = this.#now()
    this.#rate = 1 + (rate - 1) * this.exaggeration
  }

  /** Steps the wall clock, as an administrator could. */
  jump(millis: number): void {
    this.#wall += millis
  }

  /** Records a suspension of this length. */
  suspended(millis: number): void {
    this.#suspended += millis * this.#rate
    if (!this.isWallTruthful) this.#wall -= millis * this.#rate
  }

  /** Returns a process's `Clock`. Its sleeps use `base`. */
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
