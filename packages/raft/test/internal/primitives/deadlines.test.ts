import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as Deadlines from "../../../src/internal/primitives/deadlines.ts"

/** Deadlines, and a count of their clock reads. */
const make = Effect.gen(function*() {
  const usual = yield* Clock.Clock
  const count = { reads: 0 }
  const counting: Clock.Clock = Object.assign(Object.create(usual), {
    monotonicTimeNanosUnsafe: () => (count.reads++, usual.monotonicTimeNanosUnsafe())
  })
  return { count, deadlines: yield* Effect.provideService(Deadlines.make, Clock.Clock, counting) }
})

describe("the deadline timer for client requests", () => {
  it.effect("is idle once all requests have completed or been cancelled", () =>
    Effect.gen(function*() {
      const { count, deadlines } = yield* make
      yield* deadlines.wait(60_000, (finish) => finish())
      const waiting = yield* Effect.forkChild(deadlines.wait(60_000, () => {}), { startImmediately: true })
      yield* TestClock.adjust(200)
      assert.isAbove(count.reads, 0)
      yield* Fiber.interrupt(waiting)
      yield* TestClock.adjust(200)
      count.reads = 0
      yield* TestClock.adjust(10_000)
      assert.strictEqual(count.reads, 0)
    }))

  it.effect("sleeps until a distant deadline", () =>
    Effect.gen(function*() {
      const { count, deadlines } = yield* make
      yield* Effect.forkChild(deadlines.wait(30_000, () => {}), { startImmediately: true })
      yield* TestClock.adjust(200)
      count.reads = 0
      yield* TestClock.adjust(29_000)
      assert.strictEqual(count.reads, 0)
    }))

  it.effect("checks all held results with one deadline, and each condition once", () =>
    Effect.gen(function*() {
      const { count, deadlines } = yield* make
      let isCancelled = false
      let checks = 0
      const conditions = [() => ++checks < 0, () => isCancelled]
      const hold = Effect.forkChild(deadlines.hold(Effect.never, conditions), { startImmediately: true })
      const held = yield* Effect.replicateEffect(hold, 100)
      checks = 0
      yield* TestClock.adjust(1000)
      assert.isBelow(count.reads, 20)
      assert.strictEqual(checks, 4)
      isCancelled = true
      yield* TestClock.adjust(250)
      assert.isTrue(held.every((fiber) => fiber.pollUnsafe() !== undefined))
      checks = 0
      yield* TestClock.adjust(1000)
      assert.strictEqual(checks, 0)
    }))

  it.effect("fires at most 100 ms late, and on time for an isolated deadline", () =>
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
