import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as Deadlines from "../src/internal/primitives/deadlines.ts"

/** Deadlines, and how often they have looked at the clock. */
const make = Effect.gen(function*() {
  const usual = yield* Clock.Clock
  const count = { looks: 0 }
  const counting: Clock.Clock = Object.assign(Object.create(usual), {
    monotonicTimeNanosUnsafe: () => (count.looks++, usual.monotonicTimeNanosUnsafe())
  })
  return { count, deadlines: yield* Effect.provideService(Deadlines.make, Clock.Clock, counting) }
})

describe("a member that waits for the deadlines of its clients", () => {
  it.effect("has nothing to do once all requests are answered, or given up", () =>
    Effect.gen(function*() {
      const { count, deadlines } = yield* make
      yield* deadlines.wait(60_000, (finish) => finish())
      const waiting = yield* Effect.forkChild(deadlines.wait(60_000, () => {}), { startImmediately: true })
      yield* TestClock.adjust(200)
      assert.isAbove(count.looks, 0)
      yield* Fiber.interrupt(waiting)
      yield* TestClock.adjust(200)
      count.looks = 0
      yield* TestClock.adjust(10_000)
      assert.strictEqual(count.looks, 0)
    }))

  it.effect("notices a deadline at most 100 ms late, and a lone one in time", () =>
    Effect.gen(function*() {
      const { deadlines } = yield* make
      const wait = (millis: number) => Effect.forkChild(deadlines.wait(millis, () => {}), { startImmediately: true })
      const [long, lone] = [yield* wait(1000), yield* wait(150)]
      yield* TestClock.adjust(149)
      assert.isUndefined(lone.pollUnsafe())
      yield* TestClock.adjust(1)
      assert.isDefined(lone.pollUnsafe())
      const short = yield* wait(1)
      yield* TestClock.adjust(100)
      assert.isDefined(short.pollUnsafe())
      assert.isUndefined(long.pollUnsafe())
    }))
})
