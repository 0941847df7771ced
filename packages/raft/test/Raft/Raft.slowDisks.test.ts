/** Tests a node with a slow disk while a quorum of other nodes has the entries on disk. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"

const { bytes, elapse, seeded } = TestNodes

/** Starts nodes with a configurable write latency per batch, in milliseconds. */
const start = Effect.fnUntraced(function*(config: TestNodes.Options["config"] = {}) {
  const delays = new Map<string, number>()
  const nodes = yield* TestNodes.make({
    config,
    storage: (id, storage) => ({
      ...storage,
      write: (writes) => Effect.andThen(Effect.sleep(delays.get(id) ?? 0), storage.write(writes))
    })
  })
  const leader = yield* nodes.awaitLeader
  return { delays, leader, nodes }
})

describe("a leader with a slow disk", () => {
  it.effect("responds once a quorum has the entry, before its own disk has it", () =>
    seeded(Effect.gen(function*() {
      const { delays, leader } = yield* start()
      delays.set(leader.id, 400)

      const reply = yield* elapse(leader.raft.propose(bytes("a")), 50)

      assert.isTrue(Exit.isSuccess(reply))
      assert.deepStrictEqual(leader.applied, ["a"])
      // A node finishes its writes before it closes.
      yield* elapse(Effect.void, 1000)
    })))

  it.effect("waits for its own disk if the quorum depends on it", () =>
    seeded(Effect.gen(function*() {
      const { delays, leader, nodes } = yield* start()
      const stopped = nodes.running().find(({ id }) => id !== leader.id)
      delays.set(leader.id, 200)
      if (stopped !== undefined) yield* nodes.stop(stopped.id)

      const waiting = yield* Effect.forkChild(leader.raft.propose(bytes("a")), { startImmediately: true })
      yield* elapse(Effect.void, 100)
      assert.isUndefined(waiting.pollUnsafe())
      yield* elapse(Effect.void, 150)
      assert.isDefined(waiting.pollUnsafe())
    })))
})

describe("a node that applies entries that are only partly on its disk", () => {
  it.effect("reads the durable entries from disk and the others from memory", () =>
    seeded(Effect.gen(function*() {
      const { delays, leader, nodes } = yield* start({
        maxTailBytes: 4096,
        maxMessageBytes: 1024,
        maxCommandBytes: 1024
      })
      const slow = nodes.running().find(({ id }) => id !== leader.id) ?? assert.fail("there is no other node")
      const commands = Array.from({ length: 60 }, (_, i) => String(i).padEnd(500, "-"))
      delays.set(slow.id, 30)

      for (const command of commands) yield* elapse(leader.raft.propose(bytes(command)), 10)
      yield* elapse(Effect.void, 5000)

      assert.deepStrictEqual(slow.applied, commands)
    })))

  it.effect("accepts only as many entries as fit into its log cache until its disk has caught up", () =>
    seeded(Effect.gen(function*() {
      let slow = ""
      let largest = 0
      const nodes = yield* TestNodes.make({
        config: { maxTailBytes: 4096, maxMessageBytes: 1024, maxCommandBytes: 1024 },
        storage: (id, storage) => ({
          ...storage,
          write: (writes) => {
            if (id !== slow) return storage.write(writes)
            largest = Math.max(largest, writes.reduce((sum, { entries }) => sum + (entries?.bytes.length ?? 0), 0))
            return Effect.andThen(Effect.sleep(200), storage.write(writes))
          }
        })
      })
      const leader = yield* nodes.awaitLeader
      const { applied, id } = nodes.running().find(({ id }) => id !== leader.id) ??
        assert.fail("there is no other node")
      slow = id
      for (let count = 0; count < 60; count++) yield* elapse(leader.raft.propose(bytes("-".repeat(500))), 2)
      yield* elapse(Effect.void, 1000)
      slow = ""
      yield* elapse(Effect.void, 5000)

      assert.isAbove(largest, 1000)
      assert.isBelow(largest, 6000)
      assert.lengthOf(applied, 60)
    })))

  it.effect("accepts more entries once its disk has caught up", () =>
    seeded(Effect.gen(function*() {
      const delays = new Map<string, number>()
      const nodes = yield* TestNodes.make({
        // With these timeouts, nothing else wakes the node.
        config: {
          maxDiskStall: 60_000,
          heartbeatInterval: 10_000,
          electionTimeout: 20_000,
          maxTailBytes: 4096,
          maxMessageBytes: 1024,
          maxCommandBytes: 1024
        },
        storage: (id, storage) => ({
          ...storage,
          write: (writes) => Effect.andThen(Effect.sleep(delays.get(id) ?? 0), storage.write(writes))
        })
      })
      yield* elapse(Effect.void, 45_000)
      const leader = yield* nodes.awaitLeader
      const [slow, stopped] = nodes.running().filter(({ id }) => id !== leader.id)
      if (slow === undefined || stopped === undefined) return assert.fail("there is no other node")
      delays.set(slow.id, 500)
      for (let count = 0; count < 6; count++) yield* TestNodes.result(leader.raft.propose("-".repeat(500)))
      yield* elapse(Effect.void, 2000)
      delays.clear()

      yield* nodes.stop(stopped.id)
      const pending = yield* Effect.forkChild(leader.raft.propose("a"), { startImmediately: true })
      for (let iteration = 0; iteration < 10; iteration++) yield* elapse(Effect.void, 10)
      assert.deepStrictEqual(pending.pollUnsafe(), Exit.succeed(7))
    })))
})
