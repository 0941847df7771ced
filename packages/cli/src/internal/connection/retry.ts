/**
 * Retries a request that an election or another operator may temporarily block.
 *
 * Uses the monotonic clock, because the wall clock may be adjusted.
 */
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"

/** The retry timeout and the delay between attempts, in milliseconds. */
const timeout = 10_000
const delay = 200

export interface Options<E> {
  /** Whether the error may be transient. */
  readonly isRetryable: (error: E) => boolean
  /** Whether the error restarts the timeout. */
  readonly resetsTimeout?: (error: E) => boolean
}

/** Retries the attempt until the timeout expires, then fails with the last error. */
export const retry = Effect.fnUntraced(function*<A, E, R>(
  attempt: Effect.Effect<A, E, R>,
  { resetsTimeout = () => false, isRetryable }: Options<E>
) {
  let start = yield* Monotonic.now
  const mayRetry = (error: E) =>
    Effect.map(Monotonic.now, (time) => {
      if (resetsTimeout(error)) start = time
      return isRetryable(error) && time - start < timeout
    })
  return yield* Effect.retry(attempt, { while: mayRetry, schedule: Schedule.spaced(delay) })
})
