import { RunningClock } from "@effect-raft/testing"
import * as PersistedQueueStoreTest from "@effect-raft/testing/PersistedQueueStoreTest"
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Schedule, Schema } from "effect"
import { MemoryNetwork } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { Queues } from "../../../src/internal/queue/queuesService.ts"
import * as TestStores from "../../TestStores.ts"

PersistedQueueStoreTest.suite("Stores", TestStores.singleNode)
PersistedQueueStoreTest.suite("Effect's in-memory store", PersistedQueue.layerStoreMemory)

const offer = (id: string, delay: number, isRenewable = false) =>
  Queues.encodeCommand("Offer", { queue: "q", id, text: id, delay, isRenewable })
const take = (ticket: string) => Queues.encodeCommand("Take", { queue: "q", ticket, maxAttempts: 2, lease: 1000 })
const settle = (ticket: string, result: "done" | "failed" | "retry" | "returned") =>
  Queues.encodeCommand("Settle", { ticket, result, delay: 0 })

StateMachineTest.suite("Queues", {
  machine: Queues.layer.machine,
  commands: [
    ...["a", "b", "c", "d", "a"].map((id) => offer(id, 0)),
    offer("e", 1000),
    ...["1", "2", "3", "4", "4", "5"].map(take),
    Queues.encodeCommand("Renew", { ticket: "1", lease: 2000 }),
    settle("1", "done"),
    settle("2", "failed"),
    settle("3", "retry"),
    settle("4", "returned"),
    settle("1", "failed"),
    offer("a", 0, true),
    take("6"),
    Queues.encodeCommand("Forget", { status: "failed", age: 0, limit: 10 })
  ],
  queries: [{ tag: "IsReady", payload: { queue: "q" } }]
})

describe("a remote worker", () => {
  it.effect("immediately returns an element that it was taking when it was interrupted", () =>
    Effect.gen(function*() {
      yield* TestStores.three
      const factory = Layer.provide(PersistedQueue.layer, Layer.succeedContext(yield* TestStores.remoteClient))
      const queue = yield* Effect.provide(PersistedQueue.make({ name: "q", schema: Schema.Number }), factory)
      yield* queue.offer(1)
      for (let millis = 1; millis <= 12; millis++) {
        const worker = yield* Effect.forkChild(queue.take(() => Effect.never))
        yield* Effect.sleep(millis)
        yield* Fiber.interrupt(worker)
      }
      assert.strictEqual(yield* Effect.timeout(queue.take(Effect.succeed), "1 second"), 1)
    }).pipe(Effect.scoped, Effect.provide([MemoryNetwork.layer({ delay: [1, 1] }), RunningClock.layer])))
})

describe("maxAttempts", () => {
  it.effect.each([[0, 0], [-1, 0], [0.5, 1], [1.5, 2], [Number.NaN, 3]] as const)(
    "of %f allows %i of three attempts, as in Effect's in-memory store",
    ([maxAttempts, expected]) =>
      Effect.gen(function*() {
        const attempts = Effect.gen(function*() {
          const retrySchedule = Schedule.spaced("10 millis")
          const queue = yield* PersistedQueue.make({ name: "q", schema: Schema.Number, maxAttempts, retrySchedule })
          yield* queue.offer(1)
          let count = 0
          const take = queue.take(() => Effect.suspend(() => Effect.fail(++count)))
          yield* Effect.replicateEffect(Effect.ignore(Effect.timeout(take, "3 seconds")), 3)
          return count
        })
        const inMemory = yield* Effect.provide(
          attempts,
          Layer.provide(PersistedQueue.layer, PersistedQueue.layerStoreMemory)
        )
        const replicated = yield* Effect.provide(attempts, Layer.provide(PersistedQueue.layer, TestStores.singleNode))
        assert.deepStrictEqual([inMemory, replicated], [expected, expected])
      }).pipe(Effect.provide(RunningClock.layer))
  )
})
