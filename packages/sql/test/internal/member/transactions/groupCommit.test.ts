/** The delay of group commit. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { TestClock } from "effect/testing"
import { GroupCommit } from "../../../../src/internal/member/transactions/groupCommit.ts"

const start = <A, E>(effect: Effect.Effect<A, E>) => Effect.forkChild(effect, { startImmediately: true })

/** Advances the clock and returns which fibers have finished. */
const endedAfter = (milliseconds: number, ...fibers: ReadonlyArray<Fiber.Fiber<unknown>>) =>
  Effect.gen(function*() {
    yield* TestClock.adjust(milliseconds)
    for (let tick = 0; tick < 5; tick++) yield* Effect.yieldNow
    return fibers.map((fiber) => fiber.pollUnsafe() !== undefined)
  })

it.effect("a single caller does not wait, even after a failed or interrupted statement", () =>
  Effect.gen(function*() {
    const groupCommit = new GroupCommit()
    yield* groupCommit.during(Effect.void)
    yield* Effect.exit(groupCommit.during(Effect.die("the disk is full")))
    yield* Fiber.interrupt(yield* start(groupCommit.during(Effect.never)))
    assert.isDefined((yield* start(groupCommit.wait)).pollUnsafe())
  }))

it.effect("commits wait until no statement is in flight", () =>
  Effect.gen(function*() {
    const groupCommit = new GroupCommit()
    const latches = [Latch.makeUnsafe(), Latch.makeUnsafe()] as const
    yield* start(Effect.forEach(latches, (latch) => groupCommit.during(latch.await)))
    const waiting = [yield* start(groupCommit.wait), yield* start(groupCommit.wait)]
    yield* latches[0].open
    assert.deepStrictEqual(yield* endedAfter(0, ...waiting), [false, false])
    yield* latches[1].open
    assert.deepStrictEqual(yield* endedAfter(0, ...waiting), [true, true])
  }))

it.effect("a slow statement delays each group by 3 ms, measured from its first waiter", () =>
  Effect.gen(function*() {
    const groupCommit = new GroupCommit()
    yield* start(groupCommit.during(Effect.never))
    for (let round = 0; round < 2; round++) {
      const first = yield* start(groupCommit.wait)
      assert.deepStrictEqual(yield* endedAfter(2, first), [false])
      const second = yield* start(groupCommit.wait)
      assert.deepStrictEqual(yield* endedAfter(0, second), [false])
      assert.deepStrictEqual(yield* endedAfter(1, first, second), [true, true])
    }
  }))

it.effect("the other waiters are released if the first is interrupted", () =>
  Effect.gen(function*() {
    const groupCommit = new GroupCommit()
    yield* start(groupCommit.during(Effect.never))
    const [first, second] = [yield* start(groupCommit.wait), yield* start(groupCommit.wait)]
    yield* Fiber.interrupt(first)
    assert.deepStrictEqual(yield* endedAfter(0, second), [true])
  }))
