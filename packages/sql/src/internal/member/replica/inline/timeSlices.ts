/**
 * Limits how long inline queries keep one iteration of the event loop busy. Once that time slice is used up, further
 * queries wait in arrival order.
 */
import * as Effect from "effect/Effect"

/** The length of a slice, in milliseconds. It includes what callers do between their queries. */
const sliceMillis = 2

/** The maximum number of waiting queries. */
export const maxWaiting = 256

export class TimeSlices {
  readonly #now: () => number
  readonly #fork: (effect: Effect.Effect<void>) => void
  readonly #waiting = new Set<() => void>()
  /** When the slice of this iteration ends. Undefined if it has not started. */
  #end: number | undefined
  #isClosed = false

  /** `now` is a monotonic time in milliseconds. */
  constructor(now: () => number, fork: (effect: Effect.Effect<void>) => void) {
    this.#now = now
    this.#fork = fork
  }

  /**
   * Calls `work` within a slice, and continues with the effect that it returns. Continues with `otherwise` instead if
   * the queue is full.
   */
  run<A, E>(work: () => Effect.Effect<A, E>, otherwise: () => Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      if (this.#mayRun()) return work()
      return this.#waiting.size < maxWaiting ? Effect.flatMap(this.#wait, work) : otherwise()
    })
  }

  /** Resumes all waiters, because no further slice starts once the scope of `fork` is closed. */
  close(): void {
    this.#isClosed = true
    this.#resumeWhile(() => true)
  }

  /** Whether a query may run now. If not, the next slice is already scheduled. */
  #mayRun(): boolean {
    return this.#isClosed || this.#waiting.size === 0 && this.#hasTime()
  }

  #hasTime(): boolean {
    if (this.#end !== undefined) return this.#now() <= this.#end
    this.#end = this.#now() + sliceMillis
    this.#fork(this.#nextSlice)
    return true
  }

  readonly #nextSlice = Effect.map(Effect.yieldNow, () => {
    this.#end = undefined
    this.#resumeWhile(() => this.#hasTime())
  })

  readonly #wait = Effect.callback<void>((resume) => {
    // Check again: if the fiber has yielded since `run`, the slice may have ended and nothing would resume the fiber.
    if (this.#mayRun()) return resume(Effect.void)
    const waiter = () => resume(Effect.void)
    this.#waiting.add(waiter)
    return Effect.sync(() => void this.#waiting.delete(waiter))
  })

  #resumeWhile(condition: () => boolean): void {
    for (const waiter of this.#waiting) {
      if (!condition()) return
      this.#waiting.delete(waiter)
      waiter()
    }
  }
}
