import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Random } from "effect"
import { ReadyPromises } from "../../../../src/internal/driver/requests/readyPromises.ts"
import { collectGarbage } from "../../../fixtures/collectGarbage.ts"

it.effect("the index is the highest that a running fiber has been promised", () =>
  Effect.gen(function*() {
    const promises = new ReadyPromises()
    const start = Effect.map(Effect.forkChild(Effect.never), (fiber) => ({ fiber, index: 0 }))
    const callers = yield* Effect.replicateEffect(start, 5)
    for (let index = 1; index <= 1000; index++) {
      const at = yield* Random.nextIntBetween(0, callers.length - 1)
      const caller = callers[at]!
      if (yield* Random.nextBoolean) {
        caller.index = index
        promises.add(caller.fiber, index)
      } else {
        yield* Fiber.interrupt(caller.fiber)
        callers[at] = yield* start
      }
      assert.strictEqual(promises.index, Math.max(...callers.map((each) => each.index)))
    }
  }))

it.effect("a probe that finishes late does not lower the index", () =>
  Effect.gen(function*() {
    const promises = new ReadyPromises()
    for (const index of [7, 5]) promises.add(yield* Effect.forkChild(Effect.never), index)
    assert.strictEqual(promises.index, 7)
  }))

it.effect("a promise has ended when the parent of its fiber resumes", () =>
  Effect.gen(function*() {
    const promises = new ReadyPromises()
    const call = Effect.withFiber((fiber) => Effect.sync(() => promises.add(fiber, 7)))
    yield* Effect.timeout(Effect.andThen(Effect.yieldNow, call), "1 second")
    assert.strictEqual(promises.index, 0)
  }))

it.effect("health checks leave nothing in memory, whether they share a fiber or not", () =>
  Effect.gen(function*() {
    const promises = new ReadyPromises()
    const probe = Effect.withFiber((fiber) => Effect.sync(() => promises.add(fiber, 7)))
    collectGarbage()
    const before = process.memoryUsage().heapUsed
    for (let count = 0; count < 30_000; count++) yield* probe
    for (let count = 0; count < 10_000; count++) yield* Effect.forkChild(probe, { startImmediately: true })
    collectGarbage()
    assert.isBelow(process.memoryUsage().heapUsed - before, 1024 * 1024)
    assert.strictEqual(promises.index, 7)
  }))
