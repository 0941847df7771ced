/**
 * Lets a process that has survived the loss of its lease report that its items have not killed it.
 *
 * A process that was blocked reports nothing. An item may have blocked it, and would then block each holder in turn.
 */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type * as Locks from "../../Locks.ts"
import * as Monotonic from "../../shared/Monotonic.ts"
import { defaultLease, millisOf } from "../coordination/lockLease.ts"

/** Repeats a report in the background until it succeeds. Call it when the lease is lost. */
export type Survive = <R>(report: Effect.Effect<unknown, unknown, R>) => Effect.Effect<void, never, R>

const untilReachable = Schedule.upTo(Schedule.spaced("2 seconds"), { duration: "1 hour" })

export const make = Effect.fnUntraced(function*({ lease = defaultLease }: Locks.Options) {
  const scope = yield* Effect.scope
  const millis = millisOf(lease)
  let seenAt = yield* Monotonic.now
  let blockedAt = -Infinity
  const wasBlocked = Effect.map(Monotonic.now, (now) => {
    if (now - seenAt > millis / 2) blockedAt = now
    seenAt = now
    return now - blockedAt < millis
  })
  yield* Effect.forkScoped(Effect.forever(Effect.delay(wasBlocked, Math.ceil(millis / 4))))
  const survive: Survive = (report) =>
    Effect.flatMap(wasBlocked, (isSuspect) =>
      isSuspect
        ? Effect.void
        : Effect.asVoid(Effect.forkIn(Effect.ignoreCause(Effect.retry(report, untilReachable)), scope)))
  return survive
})
