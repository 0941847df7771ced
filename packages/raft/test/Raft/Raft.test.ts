import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Exit, Fiber, Option, Stream } from "effect"
import { Failed, StorageError } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"

const { bytes, elapse, seeded } = TestNodes

describe("propose", () => {
  it.effect("returns the reply of the state machine, and every node applies the same command", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader

      const replies = yield* elapse(Effect.forEach(["a", "b", "c"], (word) => leader.raft.propose(bytes(word))), 1000)

      assert.deepStrictEqual(replies, Exit.succeed([1, 2, 3]))
      yield* TestClock.adjust(1000)
      for (const node of nodes.running()) assert.deepStrictEqual(node.applied, ["a", "b", "c"])
    })))

  it.effect("fails on a follower with a leader hint, and the command does not happen", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      const follower = nodes.running().find((node) => node.id !== leader.id) ?? leader

      const error = yield* elapse(Effect.flip(follower.raft.propose(bytes("a"))), 100)

      assert.isTrue(Exit.isSuccess(error) && error.value._tag === "NotLeader" && error.value.leader === leader.id)
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(leader.applied, [])
    })))

  it.effect("applies the commands of one caller in the order in which it proposed them", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      const words = Array.from({ length: 500 }, (_, i) => `${i}`)

      yield* elapse(
        Effect.forEach(words, (word) => leader.raft.propose(bytes(word)), { concurrency: "unbounded" }),
        2000
      )

      assert.deepStrictEqual(leader.applied, words)
    })))

  it.effect("sends many string and byte commands in batches of bounded size", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: { maxMessageBytes: 512 } })
      const leader = yield* nodes.awaitLeader
      const words = Array.from({ length: 200 }, (_, i) => `${i}${"ü".repeat(i % 7 === 0 ? 300 : i)}`)
      const commands = words.map((word, i) => i % 2 === 0 ? word : bytes(word))

      yield* elapse(Effect.forEach(commands, leader.raft.propose, { concurrency: "unbounded" }), 2000)

      assert.deepStrictEqual(leader.applied, words)
    })))

  it.effect("fails with Unknown on a timeout, and the command may still happen", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      yield* nodes.network.isolate(leader.id)
      const { last } = yield* leader.raft.status

      const error = yield* elapse(Effect.flip(leader.raft.propose(bytes("a"))), 6000)

      assert.isTrue(Exit.isSuccess(error) && error.value._tag === "Unknown" && error.value.position?.index === last + 1)
      assert.strictEqual((yield* leader.raft.status).role === "leader", false)
    })))

  it.effect("fails with Busy when too many commands are pending, and the rejected command does not happen", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: { maxRequests: 10 } })
      const leader = yield* nodes.awaitLeader
      const words = Array.from({ length: 25 }, (_, i) => `${i}`)

      const results = yield* elapse(
        Effect.forEach(words, (word) => Effect.result(leader.raft.propose(bytes(word))), { concurrency: "unbounded" }),
        1000
      )

      assert.isTrue(Exit.isSuccess(results))
      if (Exit.isFailure(results)) return
      const rejected = results.value.filter((result) => result._tag === "Failure" && result.failure._tag === "Busy")
      assert.strictEqual(rejected.length, 15)
      assert.deepStrictEqual(leader.applied, words.slice(0, 10))
    })))

  it.effect("continues if its caller is interrupted", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader

      const caller = yield* Effect.forkChild(leader.raft.propose(bytes("a")), { startImmediately: true })
      yield* Fiber.interrupt(caller)
      yield* TestClock.adjust(1000)

      for (const node of nodes.running()) assert.deepStrictEqual(node.applied, ["a"])
    })))

  it.effect("never gives the caller of a deposed leader the reply to another command", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const old = yield* nodes.awaitLeader
      yield* nodes.network.isolate(old.id)
      const lost = yield* Effect.forkChild(Effect.result(old.raft.propose(bytes("lost"))), { startImmediately: true })
      const others = nodes.running().filter((node) => node.id !== old.id)
      const leader = yield* nodes.until(Effect.gen(function*() {
        for (const node of others) if ((yield* node.raft.status).role === "leader") return Option.some(node)
        return Option.none()
      }))
      yield* elapse(leader.raft.propose(bytes("kept")), 1000)

      yield* nodes.network.heal
      yield* TestClock.adjust(2000)
      const outcome = yield* Fiber.join(lost)

      assert.isTrue(outcome._tag === "Failure" && outcome.failure._tag === "NotLeader")
      assert.deepStrictEqual(old.applied, ["kept"])
    })))
})

describe("read", () => {
  it.effect("sees all acknowledged writes", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader

      yield* elapse(leader.raft.propose(bytes("a")), 100)
      const seen = yield* elapse(leader.raft.read("count"), 100)

      assert.deepStrictEqual(seen, Exit.succeed(1))
    })))

  it.effect("is rejected by a partitioned leader, but any node serves a stale read", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      yield* elapse(leader.raft.propose(bytes("a")), 100)
      yield* nodes.network.isolate(leader.id)

      const linearizable = yield* elapse(Effect.flip(leader.raft.read("count")), 6000)
      const stale = yield* elapse(leader.raft.read("count", { consistency: "stale" }), 100)

      assert.isTrue(Exit.isSuccess(linearizable) && linearizable.value._tag === "NotLeader")
      assert.deepStrictEqual(stale, Exit.succeed(1))
    })))

  it.effect("by lease needs no other node, and a partitioned leader serves it only until the lease expires", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      yield* elapse(leader.raft.propose(bytes("a")), 500)
      yield* elapse(leader.raft.read("count", { consistency: "lease" }), 1)
      yield* nodes.network.isolate(leader.id)

      const within = yield* elapse(leader.raft.read("count", { consistency: "lease" }), 1)
      yield* TestClock.adjust(450)
      const after = yield* elapse(Effect.flip(leader.raft.read("count", { consistency: "lease" })), 6000)

      assert.deepStrictEqual(within, Exit.succeed(1))
      assert.isTrue(Exit.isSuccess(after) && after.value._tag === "NotLeader")
    })))

  it.effect("fails only its own caller if the query throws", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader

      const thrown = yield* elapse(leader.raft.read("nonsense"), 100)
      const other = yield* elapse(leader.raft.read("count"), 100)

      assert.isTrue(Exit.hasDies(thrown))
      assert.deepStrictEqual(other, Exit.succeed(0))
      assert.strictEqual((yield* leader.raft.status).stopped, undefined)
    })))
})

describe("a node", () => {
  it.effect("stops when its disk fails, and the other nodes continue with all acknowledged data", () =>
    seeded(Effect.gen(function*() {
      let broken = ""
      const cause = new StorageError({ reason: new Failed({ operation: "write", path: "disk", cause: "EIO" }) })
      const nodes = yield* TestNodes.make({
        storage: (id, storage) => ({
          ...storage,
          write: (writes) => id === broken ? Effect.fail(cause) : storage.write(writes)
        })
      })
      const leader = yield* nodes.awaitLeader
      yield* elapse(leader.raft.propose(bytes("a")), 100)

      broken = leader.id
      const error = yield* elapse(Effect.flip(leader.raft.propose(bytes("b"))), 1000)

      assert.isTrue(Exit.isSuccess(error) && error.value._tag === "Fatal" && error.value.reason === "Storage")
      assert.strictEqual((yield* leader.raft.stopped).reason, "Storage")
      assert.strictEqual((yield* Effect.flip(leader.raft.propose(bytes("c"))))._tag, "Fatal")
      yield* nodes.stop(leader.id)
      const next = yield* nodes.awaitLeader
      yield* elapse(next.raft.propose(bytes("d")), 1000)
      assert.strictEqual(next.applied[0], "a")
      assert.strictEqual(next.applied.at(-1), "d")
    })))

  it.effect("transfers leadership when its disk stalls, and the cluster continues", () =>
    seeded(Effect.gen(function*() {
      let stuck = ""
      const nodes = yield* TestNodes.make({
        storage: (id, storage) => ({
          ...storage,
          write: (writes) => Effect.andThen(id === stuck ? Effect.sleep(10_000) : Effect.void, storage.write(writes))
        })
      })
      const leader = yield* nodes.awaitLeader
      yield* elapse(leader.raft.propose(bytes("a")), 100)

      stuck = leader.id
      const waiting = yield* Effect.forkChild(leader.raft.propose(bytes("b")), { startImmediately: true })
      yield* TestClock.adjust(2500)

      const others = nodes.running().filter((node) => node.id !== leader.id)
      const next = yield* nodes.until(Effect.gen(function*() {
        for (const node of others) if ((yield* node.raft.status).role === "leader") return Option.some(node)
        return Option.none()
      }))
      assert.isTrue(Exit.isSuccess(yield* elapse(next.raft.propose(bytes("c")), 500)))
      assert.deepStrictEqual(next.applied, ["a", "b", "c"])
      stuck = ""
      yield* TestClock.adjust(20_000)
      yield* Fiber.await(waiting)
      assert.deepStrictEqual(leader.applied, ["a", "b", "c"])
    })))

  it.effect("stops when its state machine throws", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({
        ids: ["n1"],
        onApply: (_, command) => {
          if (command === "poison") throw new Error("cannot")
        }
      })
      const leader = yield* nodes.awaitLeader
      yield* elapse(leader.raft.propose(bytes("a")), 100)

      const error = yield* elapse(Effect.flip(leader.raft.propose(bytes("poison"))), 1000)

      assert.isTrue(Exit.isSuccess(error) && error.value._tag === "Fatal" && error.value.reason === "StateMachine")
    })))

  it.effect("recovers all data from its disk, even if all nodes stop together", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      yield* elapse(Effect.forEach(["a", "b"], (word) => leader.raft.propose(bytes(word))), 1000)

      for (const id of ["n1", "n2", "n3"]) yield* nodes.stop(id)
      for (const id of ["n1", "n2", "n3"]) yield* nodes.start(id)
      const next = yield* nodes.awaitLeader
      const reply = yield* elapse(next.raft.propose(bytes("c")), 1000)

      assert.deepStrictEqual(reply, Exit.succeed(3))
      yield* TestClock.adjust(1000)
      for (const node of nodes.running()) assert.deepStrictEqual(node.applied, ["a", "b", "c"])
    })))

  it.effect("catches up from the leader's disk if the entries are no longer in the leader's memory", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: { maxTailBytes: 2048, maxMessageBytes: 512 } })
      const leader = yield* nodes.awaitLeader
      const offline = nodes.running().find((node) => node.id !== leader.id) ?? leader
      yield* nodes.stop(offline.id)
      const words = Array.from({ length: 200 }, (_, i) => `word ${i}`)
      for (const word of words) yield* elapse(leader.raft.propose(bytes(word)), 5)

      yield* nodes.start(offline.id)
      yield* TestClock.adjust(20_000)

      assert.deepStrictEqual(nodes.get(offline.id).applied, words)
    })))

  it.effect("fails pending requests when its scope closes, and releases its disk", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const leader = yield* nodes.awaitLeader
      yield* nodes.network.isolate(leader.id)
      const waiting = yield* Effect.forkChild(Effect.flip(leader.raft.propose(bytes("a"))), { startImmediately: true })
      yield* Effect.yieldNow

      yield* nodes.stop(leader.id)

      const error = yield* Fiber.join(waiting)
      assert.isTrue(error._tag === "Fatal" && error.reason === "Stopped")
      yield* nodes.start(leader.id)
    })))

  it.effect("reports every change of role, term and leader", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1"] })
      const observed = yield* Deferred.make<ReadonlyArray<string>>()
      yield* Effect.forkChild(
        nodes.get("n1").raft.changes.pipe(
          Stream.map((status) => `${status.role}@${status.term}`),
          Stream.takeUntil((line) => line.startsWith("leader")),
          Stream.runCollect,
          Effect.flatMap((lines) => Deferred.succeed(observed, lines))
        ),
        { startImmediately: true }
      )

      yield* nodes.awaitLeader

      assert.deepStrictEqual((yield* Deferred.await(observed)).at(-1), "leader@1")
    })))

  it.effect("reports the attributes of its peers", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      yield* nodes.awaitLeader

      const peers = yield* nodes.get("n1").raft.peers

      assert.deepStrictEqual(peers.map((peer) => peer.attributes["name"]).sort(), ["node n2", "node n3"])
    })))
})
