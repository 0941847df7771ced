/** Tests that a process runs one suspect at a time. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Scheduler } from "effect"
import { TestClock } from "effect/testing"
import { Isolation } from "../../../src/internal/work/isolation.ts"

it.effect("two suspects that start together take turns, wherever their fibers yield", () =>
  Effect.gen(function*() {
    for (let operations = 3; operations < 20; operations++) {
      let running = 0
      const suspect = new Isolation(yield* Clock.Clock).during(
        Effect.andThen(Effect.sync(() => running++), Effect.never)
      )
      const both = Effect.forkChild(Effect.all([suspect, suspect], { concurrency: 2 }))
      yield* Effect.provideService(both, Scheduler.MaxOpsBeforeYield, operations)
      yield* Effect.andThen(Effect.replicateEffect(Effect.yieldNow, 100), TestClock.adjust(1))
      assert.strictEqual(running, 1, `with ${operations} operations`)
    }
  }))

it.effect("a turn expires after five minutes, and its late end leaves the next turn intact", () =>
  Effect.gen(function*() {
    const isolation = new Isolation(yield* Clock.Clock)
    const endFirst = isolation.tryStart()!
    assert.isUndefined(isolation.tryStart())
    const waiting = yield* Effect.forkChild(isolation.awaitFree)
    yield* TestClock.adjust("5 minutes")
    assert.isDefined(waiting.pollUnsafe())
    assert.isDefined(isolation.tryStart())
    endFirst()
    assert.isFalse(isolation.isFree)
  }))

it.effect("the next suspect starts as soon as a turn ends", () =>
  Effect.gen(function*() {
    const suspect = new Isolation(yield* Clock.Clock).during(Effect.sleep(1000))
    const both = yield* Effect.forkChild(Effect.all([suspect, suspect], { concurrency: 2 }))
    yield* TestClock.adjust(2000)
    assert.isDefined(both.pollUnsafe())
  }))
