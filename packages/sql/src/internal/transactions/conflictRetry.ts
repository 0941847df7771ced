/** Retries an optimistic transaction after a serialization conflict. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Semaphore from "effect/Semaphore"
import type { Transaction } from "../client/backend.ts"
import { Conflict } from "../database/openTransaction.ts"

/** One attempt of a transaction. */
export interface Attempt {
  hasStarted: boolean
  /**
   * Restores the caller's interruptibility. Effect runs begin and commit uninterruptibly, but here both may wait for
   * other nodes.
   */
  readonly restore: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
  /** Absent for a read-only view. */
  transaction?: Transaction
}

/** The attempt that the next transaction belongs to. */
export const CurrentAttempt = Context.Reference<Attempt | undefined>("@effect-raft/sql/CurrentAttempt", {
  defaultValue: () => undefined
})

/** The maximum backoff, in milliseconds. */
const maxBackoff = 500

/**
 * The first retry is immediate, so that it joins the next batch of other callers' transactions; with 16 callers this
 * cuts latency by a twentieth. Later retries use exponential backoff with jitter.
 */
const backoff = (attempts: number) =>
  attempts === 0
    ? Effect.void
    : Effect.flatMap(Random.next, (jitter) => Effect.sleep(jitter * Math.min(maxBackoff, 2 ** attempts)))

/** Serializes the retries that conflicted on the same statement, so that they do not conflict with each other. */
class KeyedMutex {
  readonly #queues = new Map<string, { readonly semaphore: Semaphore.Semaphore; waiting: number }>()

  take<A, E, R>(key: string, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.suspend(() => {
      const queue = this.#queues.get(key) ?? { semaphore: Semaphore.makeUnsafe(1), waiting: 0 }
      this.#queues.set(key, queue)
      queue.waiting++
      const leave = Effect.sync(() => {
        queue.waiting--
        if (queue.waiting === 0) this.#queues.delete(key)
      })
      return Effect.ensuring(queue.semaphore.withPermit(effect), leave)
    })
  }
}

/**
 * Returns a function that retries a conflicted transaction up to `times` times. It retries whatever the failure was,
 * because the effect may have masked the conflict and its reads were invalid.
 */
export const make = (times: number) => {
  const mutex = new KeyedMutex()
  const run = <A, E, R>(transaction: Effect.Effect<A, E, R>, done: number): Effect.Effect<A, E, R> =>
    Effect.uninterruptibleMask((restore) => {
      const attempt: Attempt = { hasStarted: false, restore }
      const attempted = Effect.provideService(restore(transaction), CurrentAttempt, attempt)
      return Effect.catchCause(attempted, (cause) => {
        const conflict = attempt.transaction?.end
        if (!(conflict instanceof Conflict) || done >= times || Cause.hasInterrupts(cause)) {
          return Effect.failCause(cause)
        }
        const retry = Effect.andThen(backoff(done), run(transaction, done + 1))
        return restore(done === 0 ? mutex.take(conflict.statement, retry) : retry)
      })
    })
  return <A, E, R>(transaction: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> => run(transaction, 0)
}
