/**
 * Requests that acquire or renew a lease. They guard against two risks:
 *
 * - The lease may expire before the response arrives. The caller must therefore check the response's `age`.
 * - A stalled node may forward commands but return no responses. Retries would then keep renewing a lease that
 *   the caller never uses. So if a request gets no response, the next request waits until a query succeeds.
 */
import { Unknown } from "effect-raft/RaftError"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { elapsedBetween, type ElapsedTime, readClocks } from "./elapsedTime.ts"

/** A response, and the time at which its request was sent. */
export interface Grant<A> {
  readonly value: A
  readonly sentAt: ElapsedTime
  /** The time from the request to the response, in milliseconds. */
  readonly age: number
}

/** Whether a failed command may have been applied, or may still be applied. */
export const isOutcomeUnknown = (cause: Cause.Cause<unknown>): boolean =>
  Cause.hasInterrupts(cause) || Cause.squash(cause) instanceof Unknown

/**
 * Creates a function that sends an idempotent lease request. `barrier` is a query that succeeds only if this process's
 * node has caught up with the leader.
 */
export const make = <E>(barrier: Effect.Effect<unknown, E>) => {
  let isInDoubt = false
  return Effect.fnUntraced(function*<A, E2>(request: Effect.Effect<A, E2>): Effect.fn.Return<Grant<A>, E | E2> {
    if (isInDoubt) {
      yield* barrier
      isInDoubt = false
    }
    return yield* Effect.onError(
      timed(request),
      (cause) => Effect.sync(() => void (isInDoubt ||= isOutcomeUnknown(cause)))
    )
  })
}

/** Sends a request, and measures the age of its response. */
export const timed = Effect.fnUntraced(function*<A, E>(request: Effect.Effect<A, E>): Effect.fn.Return<Grant<A>, E> {
  const sentAt = yield* readClocks
  const value = yield* request
  return { value, sentAt, age: elapsedBetween(sentAt, yield* readClocks) }
})
