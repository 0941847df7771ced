/** Limits the rate of a member's batches, and of the leader's confirmations of them. */
import * as Effect from "effect/Effect"
import * as Monotonic from "../../shared/Monotonic.ts"

/** The time between two batches under load, in milliseconds. */
export const batchInterval = 100

/** After a quiet time, this many batches wait for no timer. A test's clock may stand still. */
const burst = 32

/** Returns an effect that waits until the next batch may start. */
export const makePace = (): Effect.Effect<void> => {
  /** When the next batch would start if there were no burst. */
  let due = Number.NEGATIVE_INFINITY
  return Effect.flatMap(Monotonic.now, (now) => {
    const wait = due - now - (burst - 1) * batchInterval
    due = Math.max(due, now) + batchInterval
    // The renewals of one instant share a batch.
    return wait > 0 ? Effect.sleep(wait) : Effect.yieldNow
  })
}
