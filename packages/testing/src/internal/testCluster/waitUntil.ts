/** Polling helper for faults and repairs. */
import * as Effect from "effect/Effect"

/** Polls an effect until its result is neither 0 nor `false`, for at most ten seconds. Returns the last result. */
export const until = <A extends number | boolean>(effect: Effect.Effect<A>): Effect.Effect<A> =>
  Effect.gen(function*() {
    for (let waited = 0;; waited += 50) {
      const result = yield* effect
      if (Boolean(result) || waited >= 10_000) return result
      yield* Effect.sleep(50)
    }
  })
