import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { persist } from "../src/internal/connection/retry.ts"

it.effect("a command gives up in time although somebody sets the clock back", () =>
  Effect.gen(function*() {
    let wall = 1_000_000_000
    const clock: Clock.Clock = Object.create(yield* Clock.Clock, {
      currentTimeMillisUnsafe: { value: () => wall -= 1000 },
      currentTimeMillis: { value: Effect.sync(() => wall -= 1000) }
    })
    let asked = 0
    const attempt = Effect.suspend(() => Effect.fail(`no leader ${++asked}`))
    const asking = yield* Effect.forkChild(
      Effect.flip(persist(attempt, { mayPass: () => true })).pipe(Effect.provideService(Clock.Clock, clock)),
      { startImmediately: true }
    )
    yield* TestClock.adjust("9 seconds")
    assert.isUndefined(asking.pollUnsafe())
    yield* TestClock.adjust("2 seconds")
    assert.isDefined(asking.pollUnsafe())
    assert.strictEqual(yield* Fiber.join(asking), `no leader ${asked}`)
  }))

it.effect("a command waits as long again when the outcome of an attempt is not known", () =>
  Effect.gen(function*() {
    const begin = yield* Clock.currentTimeMillis
    const attempt = Effect.flatMap(
      Clock.currentTimeMillis,
      (now) => Effect.fail(now - begin === 9000 ? "unknown" : "no")
    )
    const asking = Effect.flip(persist(attempt, { mayPass: () => true, isNew: (error) => error === "unknown" }))
    const fiber = yield* Effect.forkChild(asking, { startImmediately: true })
    yield* TestClock.adjust("18 seconds")
    assert.isUndefined(fiber.pollUnsafe())
    yield* TestClock.adjust("2 seconds")
    assert.isDefined(fiber.pollUnsafe())
  }))
