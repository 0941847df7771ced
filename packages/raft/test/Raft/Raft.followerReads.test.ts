import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Option } from "effect"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"

const { bytes, elapse, result, seeded } = TestNodes

const others = (nodes: TestNodes.TestNodes, leader: TestNodes.Node): ReadonlyArray<TestNodes.Node> =>
  nodes.running().filter(({ id }) => id !== leader.id)

const follower = (nodes: TestNodes.TestNodes, leader: TestNodes.Node): TestNodes.Node =>
  others(nodes, leader)[0] ?? assert.fail("there is no follower")

describe("a read on a follower", () => {
  it.effect("sees all acknowledged writes, even if the follower has not yet received the commit index", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      for (const consistency of ["linearizable", "lease"] as const) {
        for (const node of others(nodes, leader)) {
          const before = leader.applied.length
          assert.deepStrictEqual(yield* result(leader.raft.propose(bytes("a"))), Exit.succeed(before + 1))

          assert.deepStrictEqual(yield* result(node.raft.read("count", { consistency })), Exit.succeed(before + 1))
        }
      }
    })))

  it.effect.each([{ voters: 3, expected: 2 }, { voters: 5, expected: 10 }])(
    "takes $expected messages among $voters voters",
    ({ expected, voters }) =>
      seeded(Effect.gen(function*() {
        let received = 0
        const nodes = yield* TestNodes.make({
          ids: Array.from({ length: voters }, (_, i) => `n${i + 1}`),
          transport: (_id, _disk, transport) => ({
            ...transport,
            join: (self, receive) =>
              transport.join(self, (...arrival) => {
                received++
                receive(...arrival)
              })
          })
        })
        const { raft } = follower(nodes, yield* nodes.awaitLeader)
        yield* TestClock.adjust(1000)
        const counts: Array<number> = []

        for (let i = 0; i < 3; i++) {
          received = 0
          assert.deepStrictEqual(yield* elapse(raft.read("count"), 30), Exit.succeed(0))
          counts.push(received)
        }

        // The median leaves out a read that coincides with a heartbeat.
        assert.strictEqual(counts.toSorted((a, b) => a - b)[1], expected)
      }))
  )

  it.effect("waits until the follower has persisted and applied the entries", () =>
    seeded(Effect.gen(function*() {
      const slow = new Set<string>()
      const nodes = yield* TestNodes.make({
        storage: (id, storage) => ({
          ...storage,
          write: (writes) =>
            Effect.andThen(Effect.suspend(() => Effect.sleep(slow.has(id) ? 300 : 0)), storage.write(writes))
        })
      })
      const leader = yield* nodes.awaitLeader
      const node = follower(nodes, leader)
      slow.add(node.id)
      assert.deepStrictEqual(yield* result(leader.raft.propose(bytes("a"))), Exit.succeed(1))

      const read = yield* elapse(node.raft.read("count"), 1000)

      assert.deepStrictEqual(read, Exit.succeed(1))
      slow.clear()
    })))

  it.effect("is sent to the next leader if the first one crashes", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      yield* result(leader.raft.propose(bytes("a")))
      const node = follower(nodes, leader)
      yield* nodes.network.cut(node.id, leader.id)

      const read = yield* Effect.forkChild(node.raft.read("count"), { startImmediately: true })
      yield* nodes.stop(leader.id)
      yield* nodes.network.heal

      const exit = yield* nodes.until(Effect.sync(() => Option.fromUndefinedOr(read.pollUnsafe())))
      assert.deepStrictEqual(exit, Exit.succeed(1))
    })))

  it.effect("is retried if the request was lost", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      yield* result(leader.raft.propose(bytes("a")))
      const node = follower(nodes, leader)
      yield* nodes.network.cut(node.id, leader.id)
      const read = yield* Effect.forkChild(node.raft.read("count"), { startImmediately: true })
      yield* TestClock.adjust(50)
      assert.isUndefined(read.pollUnsafe())

      yield* nodes.network.heal

      assert.deepStrictEqual(yield* elapse(Fiber.join(read), 300), Exit.succeed(1))
    })))

  it.effect("fails with NotLeader if there is no leader", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      const node = follower(nodes, leader)
      yield* nodes.network.isolate(node.id)
      yield* TestClock.adjust(2000)

      const error = yield* result(Effect.flip(node.raft.read("count")))

      assert.isTrue(Exit.isSuccess(error) && error.value._tag === "NotLeader" && error.value.leader === undefined)
    })))
})

describe("a stale read", () => {
  it.effect("with a maximum age is served by a connected follower and rejected by a partitioned one", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      yield* result(leader.raft.propose(bytes("a")))
      const node = follower(nodes, leader)
      const staleRead = (maxAge: number) => node.raft.read("count", { consistency: "stale", maxAge })
      yield* TestClock.adjust(500)
      assert.deepStrictEqual(yield* result(staleRead(200)), Exit.succeed(1))

      yield* nodes.network.isolate(node.id)
      yield* TestClock.adjust(300)

      assert.deepStrictEqual(yield* result(staleRead(1000)), Exit.succeed(1))
      const error = yield* result(Effect.flip(staleRead(200)))
      assert.isTrue(Exit.isSuccess(error) && error.value._tag === "NotLeader")
      assert.deepStrictEqual(yield* result(node.raft.read("count", { consistency: "stale" })), Exit.succeed(1))
    })))

  it.effect("with a maximum age is served as soon as the follower has applied up to the last known commit index", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: { electionTimeout: 20_000, heartbeatInterval: 5000 } })
      yield* TestClock.adjust(45_000)
      const leader = yield* nodes.awaitLeader
      const { id, raft } = follower(nodes, leader)
      yield* result(leader.raft.propose(bytes("a")))
      yield* TestClock.adjust(100)
      // The follower cannot fall back to the leader.
      yield* nodes.network.isolate(id)
      const read = raft.read("count", { consistency: "stale", maxAge: 1000 })
      assert.deepStrictEqual(yield* TestNodes.elapse(read, 10), Exit.succeed(1))
    })))

  it.effect("with any maximum age is served by the leader", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      yield* result(leader.raft.propose(bytes("a")))

      for (let round = 0; round < 20; round++) {
        yield* TestClock.adjust(7)
        const exit = yield* result(leader.raft.read("count", { consistency: "stale", maxAge: round % 2 }))
        assert.deepStrictEqual(exit, Exit.succeed(1))
      }
    })))

  it.effect("with a maximum age is rejected by a leader without a quorum", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      yield* TestClock.adjust(500)
      const staleRead = leader.raft.read("count", { consistency: "stale", maxAge: 200 })
      assert.isTrue(Exit.isSuccess(yield* result(staleRead)))

      yield* nodes.network.isolate(leader.id)
      yield* TestClock.adjust(300)

      assert.strictEqual((yield* leader.raft.status).role, "leader")
      assert.isTrue(Exit.isFailure(yield* result(staleRead)))
    })))
})
