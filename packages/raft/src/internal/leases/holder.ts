/** The holder's side of a lease. It shares the loop of a lock's holder, and renews with a query. */
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Schedule from "effect/Schedule"
import type { Fatal } from "../../RaftError.ts"
import * as Monotonic from "../../shared/Monotonic.ts"
import * as LockLease from "../coordination/lockLease.ts"
import type { RequestError } from "../driver/requests/requestErrors.ts"
import type { Lease } from "../service/definition/lease.ts"
import type { Renewal, Verdict } from "./lessor.ts"

export type Query = (payload: Renewal, options: { readonly maxAge: number }) => Effect.Effect<Verdict, RequestError>

/**
 * The pause between two renewals, as a part of the period. The first pause has a wide range, so that holders that start
 * together do not renew in step. Below a tenth, the least time that `renew` allows an attempt could exceed the 80%.
 */
const pauses = { leastFirst: 0.1, least: 0.3, most: 0.4 }

export const hold = Effect.fnUntraced(function*<A, E, R, Lost extends { readonly _tag: "Lost" }>(
  query: Query,
  { key, millis, token }: Lease,
  lost: (hasEnded: boolean, cause?: RequestError) => Lost,
  work: Effect.Effect<A, E, R>
) {
  /** The last error since the last verdict. */
  let cause: RequestError | undefined
  // `maxAge` does not affect a renewal. It gives renewals their own requests, so that they delay no other query.
  const attempt = Effect.suspend(() => query({ key, token }, { maxAge: millis })).pipe(
    Effect.withTracerEnabled(false),
    Effect.tap(() => Effect.sync(() => void (cause = undefined))),
    Effect.catch((error) => error._tag === "Fatal" ? Effect.fail(error) : Effect.sync(() => void (cause = error)))
  )
  const untilAnswered = Effect.repeat(attempt, {
    until: (verdict) => verdict === "Renewed" || verdict === "Ended",
    schedule: Schedule.passthrough(Schedule.jittered(Schedule.spaced(millis / 20)))
  })
  const send: Effect.Effect<void, Lost | Fatal> = Effect.flatMap(
    untilAnswered,
    (verdict) => verdict === "Renewed" ? Effect.void : Effect.fail(lost(true))
  )
  let count = 0
  const pause = Effect.suspend(() => Random.nextBetween(count++ === 0 ? pauses.leastFirst : pauses.least, pauses.most))
  const renewal = { send: () => send, lost: () => lost(false, cause), pause }
  // The age of the grant is unknown. After a slow renewal, `work` would have too little time for the next one.
  let lease = { name: key, token, millis, since: yield* Monotonic.now }
  do lease = yield* LockLease.renew(lease, renewal)
  while ((yield* Monotonic.now) - lease.since > millis / 2)
  return yield* LockLease.workUnder(lease, renewal, () => work)
})
