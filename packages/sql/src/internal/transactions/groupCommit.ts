/**
 * Lets the end of a transaction wait a moment for others whose statements the database is trying. Then they go into the
 * log together.
 *
 * A round of the log costs all nodes about as much as five transactions. Without this wait, callers drift into small
 * groups, and each group needs its own rounds. A lone caller never waits.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

/** So many milliseconds a transaction waits at most. */
const longest = 3

export class GroupCommit {
  /** How many statements are being tried. */
  #tried = 0
  /** Opens for those who wait; undefined if there are none. */
  #together: Latch.Latch | undefined

  /** Runs an effect that tries a statement. */
  during<A, E>(trying: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      this.#tried++
      return Effect.onExitPrimitive(trying, this.#end)
    })
  }

  readonly #end = (): undefined => {
    this.#tried--
    // The caller goes on first, because it may have another statement.
    if (this.#tried === 0 && this.#together !== undefined) queueMicrotask(this.#look)
  }

  readonly #look = (): void => {
    if (this.#tried === 0) this.#together?.openUnsafe()
  }

  /** Waits until no statement is tried any more. The first one who waits has the timer for all. */
  readonly wait: Effect.Effect<unknown> = Effect.suspend(() => {
    if (this.#together !== undefined) return this.#together.await
    if (this.#tried === 0) return Effect.void
    const together = Latch.makeUnsafe()
    this.#together = together
    return Effect.ensuring(
      Effect.timeoutOption(together.await, longest),
      Effect.sync(() => {
        this.#together = undefined
        together.openUnsafe()
      })
    )
  })
}
