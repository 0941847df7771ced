/** How long the end of a transaction waits for others. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { TestClock } from "effect/testing"
import { GroupCommit } from "../src/internal/transactions/groupCommit.ts"

const start = <A, E>(effect: Effect.Effect<A, E>) => Effect.forkChild(effect, { startImmediately: true })

/** Lets time pass, and tells which of the fibers have ended. */
const endedAfter = (milliseconds: number, ...fibers: ReadonlyArray<Fiber.Fiber<unknown>>) =>
  Effect.gen(function*() {
    yield* TestClock.adjust(milliseconds)
    for (let turn = 0; turn < 5; turn++) yield* Effect.yieldNow
    return fibers.map((fiber) => fiber.pollUnsafe() !== undefined)
  })

it.effect("a lone caller does not wait, also after a statement has failed or was given up", () =>
  Effect.gen(function*() {
    const gathering = new GroupCommit()
    yield* gathering.during(Effect.void)
    yield* Effect.exit(gathering.during(Effect.die("the disk is full")))
    yield* Fiber.interrupt(yield* start(gathering.during(Effect.never)))
    assert.isDefined((yield* start(gathering.wait)).pollUnsafe())
  }))

it.effect("callers wait until the others have no further statement", () =>
  Effect.gen(function*() {
    const gathering = new GroupCommit()
    const answers = [Latch.makeUnsafe(), Latch.makeUnsafe()] as const
    yield* start(Effect.forEach(answers, (answer) => gathering.during(answer.await)))
    const waiting = [yield* start(gathering.wait), yield* start(gathering.wait)]
    yield* answers[0].open
    assert.deepStrictEqual(yield* endedAfter(0, ...waiting), [false, false])
    yield* answers[1].open
    assert.deepStrictEqual(yield* endedAfter(0, ...waiting), [true, true])
  }))

it.effect("a slow statement holds them up for 3 ms from the first one on, each time", () =>
  Effect.gen(function*() {
    const gathering = new GroupCommit()
    yield* start(gathering.during(Effect.never))
    for (let round = 0; round < 2; round++) {
      const first = yield* start(gathering.wait)
      assert.deepStrictEqual(yield* endedAfter(2, first), [false])
      const second = yield* start(gathering.wait)
      assert.deepStrictEqual(yield* endedAfter(0, second), [false])
      assert.deepStrictEqual(yield* endedAfter(1, first, second), [true, true])
    }
  }))

it.effect("the others go on if the first one gives up", () =>
  Effect.gen(function*() {
    const gathering = new GroupCommit()
    yield* start(gathering.during(Effect.never))
    const [first, second] = [yield* start(gathering.wait), yield* start(gathering.wait)]
    yield* Fiber.interrupt(first)
    assert.deepStrictEqual(yield* endedAfter(0, second), [true])
  }))
