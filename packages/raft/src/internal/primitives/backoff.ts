/**
 * A pause between attempts that fail in a row. Each failure doubles it, up to the longest one.
 *
 * It is short again after a success, and after a time in which nothing has failed.
 */
export interface Limits {
  /** The pause after the first failure, in milliseconds. */
  readonly first: number
  readonly longest: number
}

/** Returns the pause after so many failures in a row that came before this one. */
export const after = ({ first, longest }: Limits, failures: number): number => Math.min(longest, first * 2 ** failures)

export class Backoff {
  readonly #limits: Limits
  #failures = 0
  /** A failure from then on begins a new row. */
  #calmAt = Number.POSITIVE_INFINITY

  constructor(limits: Limits) {
    this.#limits = limits
  }

  /** The pause after a failure now. */
  get millis(): number {
    return after(this.#limits, this.#failures)
  }

  succeeded(): void {
    this.#failures = 0
  }

  /** Returns the pause until the next attempt. `now` is a time of a clock for durations. */
  failed(now: number): number {
    if (now >= this.#calmAt) this.#failures = 0
    const { millis } = this
    this.#failures++
    this.#calmAt = now + millis + this.#limits.longest
    return millis
  }
}
