/** Runs a transaction again after another one has changed what it had seen. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Semaphore from "effect/Semaphore"
import type { Transaction } from "../client/backend.ts"
import { Lost } from "../database/openTransaction.ts"

/** One run of a transaction. */
export interface Attempt {
  hasBegun: boolean
  /**
   * Effect's transactions begin and end without interruption. Here both may wait for other nodes, so they can be given
   * up if the program can be.
   */
  readonly restore: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
  /** Absent if the transaction only reads from a view. */
  transaction?: Transaction
}

/** The run to which the transaction belongs that begins next. */
export const CurrentAttempt = Context.Reference<Attempt | undefined>("@effect-raft/sql/CurrentAttempt", {
  defaultValue: () => undefined
})

/** The longest pause before another attempt, in milliseconds. */
const longestPause = 500

/**
 * The client runs a transaction again at once after its first loss. So the log takes it with the next transactions of
 * other callers, which saves 16 callers a twentieth of their time. Later pauses grow, and differ between the callers.
 */
const pauseAfter = (attempts: number) =>
  attempts === 0
    ? Effect.void
    : Effect.flatMap(Random.next, (chance) => Effect.sleep(chance * Math.min(longestPause, 2 ** attempts)))

/** Those that have lost by the same answer go one at a time, so that they do not take the place from each other. */
class Turns {
  readonly #queues = new Map<string, { readonly turn: Semaphore.Semaphore; waiting: number }>()

  take<A, E, R>(key: string, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.suspend(() => {
      const queue = this.#queues.get(key) ?? { turn: Semaphore.makeUnsafe(1), waiting: 0 }
      this.#queues.set(key, queue)
      queue.waiting++
      const leave = Effect.sync(() => {
        queue.waiting--
        if (queue.waiting === 0) this.#queues.delete(key)
      })
      return Effect.ensuring(queue.turn.withPermit(effect), leave)
    })
  }
}

/**
 * Returns a function that runs a transaction up to `times` times more. It does not matter how the effect has failed: it
 * may have hidden the error, and what it has seen was not right.
 */
export const make = (times: number) => {
  const turns = new Turns()
  const run = <A, E, R>(transaction: Effect.Effect<A, E, R>, done: number): Effect.Effect<A, E, R> =>
    Effect.uninterruptibleMask((restore) => {
      const attempt: Attempt = { hasBegun: false, restore }
      const attempted = Effect.provideService(restore(transaction), CurrentAttempt, attempt)
      return Effect.catchCause(attempted, (cause) => {
        const lost = attempt.transaction?.end
        if (!(lost instanceof Lost) || done >= times || Cause.hasInterrupts(cause)) return Effect.failCause(cause)
        const again = Effect.andThen(pauseAfter(done), run(transaction, done + 1))
        return restore(done === 0 ? turns.take(lost.question, again) : again)
      })
    })
  return <A, E, R>(transaction: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> => run(transaction, 0)
}
