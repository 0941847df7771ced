/** Tests requests that are made while no leader is known. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, type Fiber } from "effect"
import type { Busy, Fatal, MembershipError, NotLeader, TransferError, Unknown } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"

const { bytes, member, seeded } = TestNodes

type Failure = NotLeader | Busy | Unknown | Fatal | MembershipError | TransferError

const nameOf = (error: Failure): string => error._tag === "NotLeader" ? `NotLeader ${error.leader}` : error._tag

/** Sends the request immediately. The fiber returns the reply or the error as a string. */
const send = (request: Effect.Effect<unknown, Failure>) =>
  Effect.forkChild(Effect.match(request, { onFailure: nameOf, onSuccess: String }), { startImmediately: true })

const resultsOf = (fibers: ReadonlyArray<Fiber.Fiber<string>>) =>
  fibers.map((fiber) => {
    const exit = fiber.pollUnsafe()
    return exit === undefined ? "open" : exit._tag === "Success" ? exit.value : `${exit.cause}`
  })

describe("a request to a node that has just started", () => {
  it.effect("succeeds in a single-node cluster", () =>
    seeded(Effect.gen(function*() {
      const { raft } = (yield* TestNodes.make({ ids: ["n1"] })).get("n1")
      const requests = [raft.propose("a"), raft.read("count", { consistency: "lease" }), raft.transfer("n1")]
      const pending = yield* Effect.forEach(requests, send)

      yield* TestClock.adjust(10)

      assert.deepStrictEqual(resultsOf(pending), ["1", "0", "n1"])
    })))

  it.effect("waits for the election; the leader then responds in order, and followers return a leader hint", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const pending = new Map<string, ReadonlyArray<Fiber.Fiber<string>>>()
      for (const { id, raft } of nodes.running()) {
        const commands = ["a", "b", "c"].map((word) => Effect.delay(raft.propose(word), 10))
        const others = [raft.read("count"), raft.transfer(id), raft.changeMembership({ _tag: "Promote", id: "n9" })]
        pending.set(id, yield* Effect.forEach([...commands, ...others], send))
      }
      yield* TestClock.adjust(100)
      for (const fibers of pending.values()) assert.isTrue(resultsOf(fibers).every((outcome) => outcome === "open"))

      const leader = yield* nodes.awaitLeader
      yield* TestClock.adjust(500)

      for (const [id, fibers] of pending) {
        const [first, second, third, read, transfer, change] = resultsOf(fibers)
        const notLeader = `NotLeader ${leader.id}`
        const expected = id === leader.id ? ["1", "2", "3", id] : [notLeader, notLeader, notLeader, notLeader]
        assert.deepStrictEqual([first, second, third, transfer], expected)
        assert.strictEqual(change, id === leader.id ? "MembershipError" : notLeader)
        assert.match(read ?? "", /^\d$/)
      }
      assert.deepStrictEqual(leader.applied, ["a", "b", "c"])
    })))
})

describe("a node that finds no leader", () => {
  /** One of three initial members, isolated from the other two. */
  const isolated = Effect.fnUntraced(function*(config: TestNodes.Options["config"] = {}) {
    const nodes = yield* TestNodes.make({ config })
    yield* nodes.network.isolate("n1")
    yield* TestClock.adjust(3000)
    return { nodes, raft: nodes.get("n1").raft }
  })

  it.effect("fails requests with NotLeader after requestTimeout, and none of them takes effect later", () =>
    seeded(Effect.gen(function*() {
      const { nodes, raft } = yield* isolated({ requestTimeout: 2000 })
      const requests = [raft.propose("a"), raft.read("count"), raft.transfer("n2"), raft.addLearner(member("n4"))]
      const pending = yield* Effect.forEach(requests, send)

      yield* TestClock.adjust(1990)
      assert.deepStrictEqual(resultsOf(pending), ["open", "open", "open", "open"])
      yield* TestClock.adjust(20)
      assert.deepStrictEqual(resultsOf(pending), Array.from({ length: 4 }, () => "NotLeader undefined"))

      yield* nodes.network.heal
      const leader = yield* nodes.awaitLeader
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(leader.applied, [])
      assert.strictEqual((yield* leader.raft.status).members.length, 3)
    })))

  it.effect("rejects requests beyond its limits, and accepts new requests after the pending ones fail", () =>
    seeded(Effect.gen(function*() {
      const { raft } = yield* isolated({ requestTimeout: 1000, maxRequestBytes: 8 })
      for (let round = 0; round < 3; round++) {
        const pending = yield* Effect.forEach([raft.propose(bytes("12345")), raft.propose(bytes("6789"))], send)
        yield* TestClock.adjust(1100)
        assert.deepStrictEqual(resultsOf(pending), ["NotLeader undefined", "Busy"])
      }
    })))

  it.effect("aborts a pending transfer on request", () =>
    seeded(Effect.gen(function*() {
      const { raft } = yield* isolated()
      const pending = yield* Effect.forEach([raft.transfer("n2"), raft.propose("a")], send)
      yield* TestClock.adjust(10)

      yield* raft.abortTransfer
      yield* TestClock.adjust(10)

      assert.deepStrictEqual(resultsOf(pending), ["TransferError", "open"])
    })))
})

describe("a leader that loses quorum", () => {
  it.effect("queues later requests for the next leader", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const old = yield* nodes.awaitLeader
      yield* nodes.network.isolate(old.id)
      yield* TestClock.adjust(1500)
      const pending = yield* Effect.forEach([old.raft.propose("a"), old.raft.read("count")], send)
      yield* TestClock.adjust(100)

      yield* nodes.network.heal
      const leader = yield* nodes.awaitLeader
      yield* TestClock.adjust(1000)

      const command = leader.id === old.id ? "1" : `NotLeader ${leader.id}`
      assert.deepStrictEqual(resultsOf(pending), [command, "0"])
    })))
})

it.effect("a removed node rejects requests immediately, because it will never have a leader", () =>
  seeded(Effect.gen(function*() {
    const nodes = yield* TestNodes.make()
    const { id, raft } = yield* nodes.awaitLeader
    yield* TestNodes.result(raft.changeMembership({ _tag: "Remove", id }))
    yield* TestClock.adjust(100)
    assert.strictEqual((yield* raft.status).leader, undefined)

    const pending = yield* Effect.forEach([raft.propose("a"), raft.read("count"), raft.transfer("n2")], send)
    yield* TestClock.adjust(10)

    assert.deepStrictEqual(resultsOf(pending), Array.from({ length: 3 }, () => "NotLeader undefined"))
  })))
