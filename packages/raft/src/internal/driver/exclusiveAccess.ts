/** Lends the state machine to one fiber at a time, between two tasks of the applier. */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Semaphore from "effect/Semaphore"

export class ExclusiveAccess {
  private readonly turns = Semaphore.makeUnsafe(1)
  private readonly wake: () => void
  /** Set while a fiber wants or holds the state machine. The applier opens it once the task in flight has finished. */
  latch: Latch.Latch | undefined

  /** `wake` makes the applier look for its next task. */
  constructor(wake: () => void) {
    this.wake = wake
  }

  run<A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const acquire = Effect.suspend(() => {
      const latch = this.latch = Latch.makeUnsafe()
      this.wake()
      return latch.await
    })
    const release = Effect.sync(() => {
      this.latch = undefined
      this.wake()
    })
    return this.turns.withPermit(Effect.ensuring(Effect.andThen(acquire, effect), release))
  }
}
