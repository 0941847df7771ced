/**
 * Lets a caller continue synchronously if an effect has already succeeded.
 *
 * An `Exit` is an effect that is already complete. Most in-memory writes and most command batches return an `Exit`, and
 * running a fiber for them would cost more than the work itself.
 */
import type * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"

export const hasSucceeded = <A, E>(effect: Effect.Effect<A, E>): effect is Exit.Success<A, E> =>
  Exit.isExit(effect) && Exit.isSuccess(effect)
