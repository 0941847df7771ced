/**
 * Group commit for optimistic transactions: briefly delays a commit while other transactions are executing statements,
 * so that they are replicated together.
 *
 * A replication round costs each node about as much as five transactions. Without the delay, callers drift into small
 * groups that each need their own rounds. A single caller never waits.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"

/** The maximum delay of a commit, in milliseconds. */
const maxDelay = 3

export class GroupCommit {
  /** The number of statements in flight. */
  #inFlight = 0
  /** Releases the waiting commits. Undefined if there are none. */
  #group: Latch.Latch | undefined

  /** Counts a statement as in flight while its effect runs. */
  during<A, E>(statement: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      this.#inFlight++
      return Effect.onExitPrimitive(statement, this.#end)
    })
  }

  readonly #end = (): undefined => {
    this.#inFlight--
    // Let the caller resume first, because it may execute another statement.
    if (this.#inFlight === 0 && this.#group !== undefined) queueMicrotask(this.#releaseIfIdle)
  }

  readonly #releaseIfIdle = (): void => {
    if (this.#inFlight === 0) this.#group?.openUnsafe()
  }

  /** Waits until no statement is in flight. The first waiter's timeout applies to the whole group. */
  readonly wait: Effect.Effect<unknown> = Effect.suspend(() => {
    if (this.#group !== undefined) return this.#group.await
    if (this.#inFlight === 0) return Effect.void
    const group = Latch.makeUnsafe()
    this.#group = group
    return Effect.ensuring(
      Effect.timeoutOption(group.await, maxDelay),
      Effect.sync(() => {
        this.#group = undefined
        group.openUnsafe()
      })
    )
  })
}
