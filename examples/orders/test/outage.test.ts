/** Tests orders while the queue is unavailable, as it is without a leader or after a fatal error. */
import { RaftNode } from "@effect-raft/node"
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Layer } from "effect"
import { ClusterWorkflowEngine, TestRunner } from "effect/cluster"
import { PersistedQueue } from "effect/persistence"
import { TestConsole } from "effect/testing"
import * as Orders from "../src/Orders.ts"

const outage = new PersistedQueue.PersistedQueueError({ message: "there is no leader" })

/** A runner whose queue fails for the first `millis` of the test. `takes` records the time of each `take`. */
const runner = (millis: number, takes: Array<number> = []) => {
  const afterOutage = <A, R>(request: Effect.Effect<A, PersistedQueue.PersistedQueueError, R>) =>
    Effect.flatMap(Clock.currentTimeMillis, (now) => now < millis ? Effect.fail(outage) : request)
  const queues = Layer.effect(
    PersistedQueue.PersistedQueueStore,
    Effect.map(PersistedQueue.PersistedQueueStore, (store) =>
      PersistedQueue.PersistedQueueStore.of({
        ...store,
        offer: (element) => afterOutage(store.offer(element)),
        take: (options) =>
          Effect.andThen(
            Effect.map(Clock.currentTimeMillis, (now) => takes.push(now)),
            afterOutage(store.take(options))
          )
      }))
  )
  return Effect.provide(Orders.layer.pipe(
    Layer.provideMerge(ClusterWorkflowEngine.layer),
    Layer.provide([RaftNode.layerMemory([]), TestRunner.layer, Layer.provide(queues, PersistedQueue.layerStoreMemory)]),
    Layer.provideMerge(RunningClock.layer)
  ))
}

describe("while the queue is unavailable", () => {
  it.effect("a charged order waits, and is packed after the outage", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* Orders.Order.execute({ id: "a" }), "a is packed")
      yield* Effect.sleep("5 seconds")
      const printed = yield* TestConsole.logLines
      assert.deepStrictEqual(printed.filter((line) => String(line).endsWith("a")), ["charges a", "sends a"])
    }).pipe(runner(30_000)))

  it.effect("a worker retries once per second", () => {
    const takes: Array<number> = []
    return Effect.gen(function*() {
      yield* Effect.sleep("10 seconds")
      assert.isAtLeast(takes.length, 5)
      assert.isAtMost(takes.length, 11)
    }).pipe(runner(60_000, takes))
  })
})
