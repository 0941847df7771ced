/** Effect's `RateLimiterStore`, backed by the `Limits` service. */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { RateLimiterError, RateLimiterStore, RateLimitStoreError } from "effect/persistence/RateLimiter"
import { millisOf } from "../durations.ts"
import { clampWindow } from "./adaptive.ts"
import { Limits } from "./limitsService.ts"

/** Maps failures to `RateLimiterError`. Requests are not retried, because a retry could consume tokens twice. */
const call = <A, E>(request: Effect.Effect<A, E>) =>
  request.pipe(
    Effect.catchDefect(Effect.fail),
    Effect.mapError((cause) =>
      new RateLimiterError({
        reason: new RateLimitStoreError({ message: "effect-raft: the rate limit request failed", cause })
      })
    )
  )

/** Provides the store on top of the `Limits` service of a node or remote client. */
export const layer: Layer.Layer<RateLimiterStore, never, Limits> = Layer.effect(
  RateLimiterStore,
  Effect.map(Limits, (limits) =>
    RateLimiterStore.of({
      // An infinite limit needs no token accounting.
      fixedWindow: ({ key, limit = null, refillRate, tokens }) =>
        limit === Number.POSITIVE_INFINITY
          ? Effect.succeed([tokens, 0])
          : call(limits.TakeOfWindow({ key, tokens, refill: millisOf(refillRate), limit })),
      tokenBucket: ({ refillRate, ...request }) =>
        request.limit === Number.POSITIVE_INFINITY
          ? Effect.succeed([request.limit, 0])
          : call(limits.TakeOfBucket({ ...request, refill: millisOf(refillRate) })),
      adaptiveConsume: ({ fallbackWindow, key, tokens }) =>
        Effect.map(
          call(limits.TakeAdaptively({ key, tokens, fallbackWindow: millisOf(fallbackWindow) })),
          ({ delay, ...found }) => ({ ...found, delay: Duration.millis(delay) })
        ),
      adaptiveFeedback: ({ epoch, key, retryAfter, status, tokens }) =>
        // Only a 429 response with a retry delay affects the limit.
        status !== 429 || retryAfter === undefined
          ? Effect.void
          : call(limits.Refused({ key, epoch, tokens, retryAfter: clampWindow(Duration.toMillis(retryAfter)) }))
    }))
)
