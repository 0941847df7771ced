/**
 * Keeps the retry of an ORM's transaction from repeating a write that its callback made outside the transaction, as on
 * `db` instead of `tx`. Such a write commits on its own, so only one attempt may make any. Promises carry no services,
 * so the attempt travels in an `AsyncLocalStorage`, which Effect preserves for each fiber.
 */
import * as Effect from "effect/Effect"
import type { SqlError } from "effect/sql"
import { AsyncLocalStorage } from "node:async_hooks"
import * as Errors from "../client/errors.ts"
import { mayHaveHappened } from "../client/writeOutcome.ts"

interface Attempt {
  /** `writes` counts the outside writes of all attempts that may have happened. */
  readonly transaction: { writes: number }
  readonly mayWrite: boolean
  /** Work that outlives the callback, such as a timer, is not restricted. */
  isRunning: boolean
}

/** The attempts whose callbacks enclose the current code. */
const enclosing = new AsyncLocalStorage<ReadonlyArray<Attempt>>()

const running = () => enclosing.getStore()?.filter(({ isRunning }) => isRunning) ?? []

/** Wraps the callback of one transaction. Each call of the result is an attempt. */
export const track = <Handle, A>(callback: (handle: Handle) => Promise<A>): (handle: Handle) => Promise<A> => {
  const transaction = { writes: 0 }
  return async (handle) => {
    const attempt: Attempt = { transaction, mayWrite: transaction.writes === 0, isRunning: true }
    try {
      // Await inside the storage, because a returned query builder starts only when it is awaited.
      return await enclosing.run([...running(), attempt], async () => await callback(handle))
    } finally {
      attempt.isRunning = false
    }
  }
}

const repeated = "a transaction's callback wrote outside the transaction, and now runs again after a conflict. " +
  "The earlier write is not undone, and this one is rejected. Write through the callback's argument (tx, not db), " +
  "or move the write out of the callback"

/** Runs a commit, unless an earlier attempt of an enclosing callback has already committed something. */
export const guard = <A>(commit: () => Effect.Effect<A, SqlError.SqlError>): Effect.Effect<A, SqlError.SqlError> =>
  Effect.suspend(() => {
    const attempts = running()
    if (attempts.length === 0) return commit()
    if (attempts.some(({ mayWrite }) => !mayWrite)) return Errors.invalid(repeated)
    const count = (change: number) => attempts.forEach(({ transaction }) => transaction.writes += change)
    count(1)
    return Effect.tapError(commit(), (error) => mayHaveHappened(error) ? Effect.void : Effect.sync(() => count(-1)))
  })
