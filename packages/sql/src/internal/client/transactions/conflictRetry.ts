/** Retries an optimistic transaction after a serialization conflict. */
import * as Backoff from "effect-raft/shared/Backoff"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import type { Backend, Contention } from "../../statements/backend.ts"
import { Conflict, waveFailed } from "../../statements/openTransaction.ts"
import type { ClientTransaction } from "./clientTransaction.ts"

/** One attempt of a transaction. */
export interface Attempt {
  hasStarted: boolean
  /** Whether a conflict is reported to the caller without a retry. */
  isLast?: boolean
  readonly contention: Contention
  /**
   * Restores the caller's interruptibility. Effect runs begin and commit uninterruptibly, but here both may wait for
   * other nodes.
   */
  readonly restore: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
  /** Absent for a read-only view. */
  transaction?: ClientTransaction
}

/** The attempt that the next transaction belongs to. */
export const CurrentAttempt = Context.Reference<Attempt | undefined>("@effect-raft/sql/CurrentAttempt", {
  defaultValue: () => undefined
})

/** Makes a transaction start with a reservation, and disables its retries. Call it before the first statement. */
export const reserveInstead = (attempt: Attempt): void => {
  attempt.isLast = true
  attempt.contention.startsReserved = true
  attempt.contention.takesTurns = true
}

const limits: Backoff.Limits = { first: 1, longest: 500 }

/**
 * The first retry is immediate, so that it joins the next batch of other callers' transactions; with 16 callers this
 * cuts latency by a twentieth. Later retries use exponential backoff with jitter.
 */
const backoff = (attempts: number) =>
  attempts === 0
    ? Effect.void
    : Effect.flatMap(Random.next, (jitter) => Effect.sleep(jitter * Backoff.after(limits, attempts)))

/**
 * Returns a function that retries a conflicted transaction up to `times` times. After a conflict, any error causes a
 * retry. The error may come from stale reads, or the application may have wrapped the conflict in its own error.
 * `client` is a unique client ID.
 */
export const make = (times: number, client: string, release?: Backend["release"]) => {
  let count = 0
  const run = <A, E, R>(
    transaction: Effect.Effect<A, E, R>,
    contention: Contention,
    limit: number
  ): Effect.Effect<A, E, R> =>
    Effect.uninterruptibleMask((restore) => {
      const attempt: Attempt = { hasStarted: false, contention, restore }
      const attempted = Effect.provideService(restore(transaction), CurrentAttempt, attempt)
      return Effect.catchCause(attempted, (cause) => {
        const end = attempt.transaction?.state.end
        const isConflict = end instanceof Conflict
        const isLast = attempt.isLast === true || contention.conflicts >= limit
        if (!isConflict || isLast || Cause.hasInterrupts(cause)) return Effect.failCause(cause)
        const earlier = contention.conflicts++
        // Other writers wait for a transaction that has a reservation, so it must not back off.
        const delay = backoff(contention.lease === undefined ? earlier : 0)
        // Only a first attempt runs in a wave, where it can fail because of its neighbors.
        const next = end.statement === waveFailed ? times + 1 : limit
        return restore(Effect.andThen(delay, run(transaction, contention, next)))
      })
    })
  return <A, E, R>(transaction: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
    Effect.suspend(() => {
      const contention: Contention = {
        name: `${client}.${(count++).toString(36)}`,
        conflicts: 0,
        takesTurns: times > 0
      }
      return Effect.onExitPrimitive(run(transaction, contention, times), () => release?.(contention))
    })
}
