/**
 * Requests that acquire or renew a lease. Two rules prevent a caller from relying on an expired lease, or from
 * holding one without knowing it:
 *
 * - A grant that arrives late may have expired, so the request is repeated.
 * - A node that does not apply its log may still forward commands. Retries would then renew a lease that the caller
 *   never learns of. After a request without a response, the next request therefore waits until a query succeeds.
 */
import { Unknown } from "effect-raft/RaftError"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { elapsedBetween, type ElapsedTime, readClocks } from "./cluster/elapsedTime.ts"

export interface Options<E> {
  /** A query that succeeds only if this process's node has caught up with the leader. */
  readonly barrier: Effect.Effect<unknown, E>
  /** The maximum age of a grant, in milliseconds. */
  readonly maxAge: number
}

/** A response, and the time at which its request was sent. */
export interface Grant<A> {
  readonly value: A
  readonly sentAt: ElapsedTime
}

/** The lower bound for `maxAge`, in milliseconds. Without it, every grant of a very short lease would be late. */
const minAge = 100

const isOutcomeUnknown = (cause: Cause.Cause<unknown>): boolean =>
  Cause.hasInterrupts(cause) || Cause.squash(cause) instanceof Unknown

/** Creates a function that sends an idempotent lease request. `isGranted` checks whether a response has a lease. */
export const make = <E>({ barrier, maxAge }: Options<E>) => {
  let isInDoubt = false
  return Effect.fnUntraced(function*<A, E2>(
    request: Effect.Effect<A, E2>,
    isGranted: (value: A) => boolean
  ): Effect.fn.Return<Grant<A>, E | E2> {
    if (isInDoubt) {
      yield* barrier
      isInDoubt = false
    }
    while (true) {
      const sentAt = yield* readClocks
      const value = yield* Effect.onError(
        request,
        (cause) => Effect.sync(() => void (isInDoubt ||= isOutcomeUnknown(cause)))
      )
      if (!isGranted(value) || elapsedBetween(sentAt, yield* readClocks) < Math.max(minAge, maxAge)) {
        return { value, sentAt }
      }
    }
  })
}
