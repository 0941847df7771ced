/** Lets a member's fibers wait for events that synchronous code reports. */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

/** Runs `work` each time the latch opens, and ignores its failures. */
export const whenDue = <A, E>(isDue: Latch.Latch, work: Effect.Effect<A, E>): Effect.Effect<never> =>
  Effect.forever(Effect.all([isDue.await, isDue.close, Effect.ignoreCause(work)]))

/** A condition variable: `until` checks its condition again after each `notify`. */
export class Condition {
  #changed = Latch.makeUnsafe()

  readonly until = (holds: () => boolean): Effect.Effect<void> =>
    Effect.suspend(() => holds() ? Effect.void : Effect.andThen(this.#changed.await, this.until(holds)))

  notify(): void {
    const changed = this.#changed
    this.#changed = Latch.makeUnsafe()
    changed.openUnsafe()
  }
}
