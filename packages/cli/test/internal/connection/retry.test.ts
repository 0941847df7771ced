import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { retry } from "../../../src/internal/connection/retry.ts"

it.effect("retries time out on schedule when the wall clock is set back", () =>
  Effect.gen(function*() {
    let wall = 1_000_000_000
    const clock: Clock.Clock = Object.create(yield* Clock.Clock, {
      currentTimeMillisUnsafe: { value: () => wall -= 1000 },
      currentTimeMillis: { value: Effect.sync(() => wall -= 1000) }
    })
    let attempts = 0
    const attempt = Effect.suspend(() => Effect.fail(`no leader ${++attempts}`))
    const retrying = yield* Effect.forkChild(
      Effect.flip(retry(attempt, { isRetryable: () => true })).pipe(Effect.provideService(Clock.Clock, clock)),
      { startImmediately: true }
    )
    yield* TestClock.adjust("9 seconds")
    assert.isUndefined(retrying.pollUnsafe())
    yield* TestClock.adjust("2 seconds")
    assert.isDefined(retrying.pollUnsafe())
    assert.strictEqual(yield* Fiber.join(retrying), `no leader ${attempts}`)
  }))

it.effect("an unknown outcome restarts the retry timeout", () =>
  Effect.gen(function*() {
    const start = yield* Clock.currentTimeMillis
    const attempt = Effect.flatMap(
      Clock.currentTimeMillis,
      (now) => Effect.fail(now - start === 9000 ? "unknown" : "no")
    )
    const retrying = Effect.flip(
      retry(attempt, { isRetryable: () => true, resetsTimeout: (error) => error === "unknown" })
    )
    const fiber = yield* Effect.forkChild(retrying, { startImmediately: true })
    yield* TestClock.adjust("18 seconds")
    assert.isUndefined(fiber.pollUnsafe())
    yield* TestClock.adjust("2 seconds")
    assert.isDefined(fiber.pollUnsafe())
  }))
