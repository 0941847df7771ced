/**
 * Exponential backoff: each consecutive failure doubles the delay, up to a maximum.
 *
 * The delay resets after a success, and after a period without failures.
 */
export interface Limits {
  /** The delay after the first failure, in milliseconds. */
  readonly first: number
  /** The maximum delay, in milliseconds. */
  readonly longest: number
}

/** Returns the delay after a failure. `failures` counts the earlier consecutive failures, so it starts at 0. */
export const after = ({ first, longest }: Limits, failures: number): number => Math.min(longest, first * 2 ** failures)

export class Backoff {
  readonly #limits: Limits
  #failures = 0
  /** A failure at or after this time restarts the backoff. */
  #resetAt = Number.POSITIVE_INFINITY

  constructor(limits: Limits) {
    this.#limits = limits
  }

  /** The delay that the next failure would cause. */
  get millis(): number {
    return after(this.#limits, this.#failures)
  }

  succeeded(): void {
    this.#failures = 0
  }

  /** Records a failure, and returns the delay before the next attempt. `now` is a monotonic time. */
  failed(now: number): number {
    if (now >= this.#resetAt) this.#failures = 0
    const { millis } = this
    this.#failures++
    this.#resetAt = now + millis + this.#limits.longest
    return millis
  }
}
