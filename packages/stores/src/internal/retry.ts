/**
 * Requests that may be made twice: all of them say the same the second time. They are repeated while the cluster has no
 * leader, is busy, or does not tell what has become of them.
 */
import { Busy, NotLeader, Unknown } from "effect-raft/RaftError"
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Effect from "effect/Effect"

/** How long a request is repeated for a caller who waits for nothing else, in milliseconds. */
const patience = 10_000

/** The first pause after a failure, and the longest one, in milliseconds. Each failure doubles it. */
const pauses = { first: 20, longest: 200 }

/** How long to wait after so many failures, in milliseconds; undefined if the request has failed for good. */
const pauseAfter = (error: unknown, failures: number): number | undefined => {
  if (error instanceof Busy) return error.retryAfter
  const isOpen = error instanceof Unknown || error instanceof NotLeader
  return isOpen ? Math.min(pauses.longest, pauses.first * 2 ** failures) : undefined
}

/**
 * Makes the request again until the cluster answers, for `millis` milliseconds at most. A function tells after each
 * failure how long that is.
 */
export const untilKnown = <A, E, R>(
  request: Effect.Effect<A, E, R>,
  millis: number | (() => number) = patience
): Effect.Effect<A, E, R> =>
  Effect.flatMap(Monotonic.now, (start) => {
    let failures = 0
    return Effect.retry(request, {
      while: Effect.fnUntraced(function*(error) {
        const pause = pauseAfter(error, failures++)
        const most = typeof millis === "number" ? millis : millis()
        if (pause === undefined || (yield* Monotonic.now) - start + pause >= most) return false
        yield* Effect.sleep(pause)
        return true
      })
    })
  })

/**
 * Makes a request of this release. While some member has an earlier one, which refuses the request, `earlier` is made
 * instead.
 */
export const orEarlier = <A, E, R, A2, E2, R2>(
  request: Effect.Effect<A, E, R>,
  earlier: Effect.Effect<A2, E2, R2>
): Effect.Effect<A | A2, E | E2, R | R2> => Effect.catchIf(request, (error) => error instanceof Busy, () => earlier)
