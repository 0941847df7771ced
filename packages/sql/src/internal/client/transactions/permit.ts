/**
 * A first-in, first-out mutex. Effect's `Semaphore` lets a new caller overtake a waiter, which would reorder
 * statements.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

export class Permit {
  #isHeld = false
  readonly #waiters = new Set<Latch.Latch>()

  /** Runs an effect after all earlier callers have finished. */
  hold<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.uninterruptibleMask((restore) => {
      if (!this.#isHeld) {
        this.#isHeld = true
        return Effect.onExitPrimitive(restore(effect), this.#release)
      }
      const granted = Latch.makeUnsafe()
      this.#waiters.add(granted)
      // Release the permit only if it was granted. A waiter that is still in the queue was interrupted before that.
      const leave = () => this.#waiters.delete(granted) ? undefined : this.#release()
      return Effect.onExitPrimitive(restore(Effect.andThen(granted.await, effect)), leave)
    })
  }

  readonly #release = (): Effect.Effect<unknown> | undefined => {
    const [next] = this.#waiters
    if (next === undefined) {
      this.#isHeld = false
      return undefined
    }
    this.#waiters.delete(next)
    // Resume the waiter asynchronously. With `openUnsafe`, a long queue would overflow the stack.
    return next.open
  }
}
