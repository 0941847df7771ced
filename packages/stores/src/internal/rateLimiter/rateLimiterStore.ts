/** Effect's `RateLimiterStore` over the replicated limits. */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { RateLimiterError, RateLimiterStore, RateLimitStoreError } from "effect/persistence/RateLimiter"
import { millisOf } from "../durations.ts"
import { clampWindow } from "./adaptive.ts"
import { Limits } from "./limitsService.ts"

/** Nothing is asked twice, for it would take tokens twice. */
const ask = <A, E>(request: Effect.Effect<A, E>) =>
  request.pipe(
    Effect.catchDefect(Effect.fail),
    Effect.mapError((cause) =>
      new RateLimiterError({
        reason: new RateLimitStoreError({ message: "effect-raft could not ask the limit", cause })
      })
    )
  )

/** The store over the service of a node, or of a client outside of the cluster. */
export const layer: Layer.Layer<RateLimiterStore, never, Limits> = Layer.effect(
  RateLimiterStore,
  Effect.map(Limits, (limits) =>
    RateLimiterStore.of({
      // Nobody has to count the tokens of an infinite limit.
      fixedWindow: ({ key, limit = null, refillRate, tokens }) =>
        limit === Number.POSITIVE_INFINITY
          ? Effect.succeed([tokens, 0])
          : ask(limits.TakeOfWindow({ key, tokens, refill: millisOf(refillRate), limit })),
      tokenBucket: ({ refillRate, ...request }) =>
        request.limit === Number.POSITIVE_INFINITY
          ? Effect.succeed([request.limit, 0])
          : ask(limits.TakeOfBucket({ ...request, refill: millisOf(refillRate) })),
      adaptiveConsume: ({ fallbackWindow, key, tokens }) =>
        Effect.map(
          ask(limits.TakeAdaptively({ key, tokens, fallbackWindow: millisOf(fallbackWindow) })),
          ({ delay, ...found }) => ({ ...found, delay: Duration.millis(delay) })
        ),
      adaptiveFeedback: ({ epoch, key, retryAfter, status, tokens }) =>
        // Only a refusal with a time teaches something.
        status !== 429 || retryAfter === undefined
          ? Effect.void
          : ask(limits.Refused({ key, epoch, tokens, retryAfter: clampWindow(Duration.toMillis(retryAfter)) }))
    }))
)
