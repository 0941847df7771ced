import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { Permit } from "../../../../src/internal/client/transactions/permit.ts"

it.effect("a permit passes through a long queue of synchronous waiters in order", () =>
  Effect.gen(function*() {
    const permit = new Permit()
    const release = yield* Latch.make()
    const start = <A>(effect: Effect.Effect<A>) => Effect.forkChild(permit.hold(effect), { startImmediately: true })
    yield* start(release.await)
    const expected = Array.from({ length: 5000 }, (_, index) => index)
    const order: Array<number> = []
    const waiters = yield* Effect.forEach(expected, (index) => start(Effect.sync(() => order.push(index))))
    yield* release.open
    yield* Fiber.joinAll(waiters)
    assert.deepStrictEqual(order, expected)
  }))
