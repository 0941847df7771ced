import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"
import * as TestClients from "../clusters/TestClients.ts"

const { bytes, member, result, seeded } = TestNodes

/** Returns a leader that has committed an entry, and another voter. */
const settled = Effect.fnUntraced(function*(nodes: TestNodes.TestNodes) {
  const leader = yield* nodes.awaitLeader
  yield* result(leader.raft.propose(bytes("first")))
  const other = nodes.running().find((node) => node.id !== leader.id) ?? leader
  return { leader, other }
})

/** Returns the reason or tag of the error with which a transfer failed. */
const rejectionOf = Effect.fnUntraced(function*(node: TestNodes.Node, to: string) {
  const exit = yield* result(Effect.flip(node.raft.transfer(to)))
  if (Exit.isFailure(exit)) return assert.fail(`${exit.cause}`)
  const error = exit.value
  return error._tag === "TransferError" ? error.reason : error._tag
})

describe("a transfer", () => {
  it.effect("to a follower under load returns that follower as the leader, and loses no acknowledged write", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const { leader, other } = yield* settled(nodes)
      const { term } = yield* leader.raft.status
      const clients = yield* TestClients.start(nodes)
      yield* TestClock.adjust(500)
      const before = clients.acknowledged.length

      const exit = yield* result(leader.raft.transfer(other.id))
      yield* TestClock.adjust(500)

      assert.deepStrictEqual(exit, Exit.succeed(other.id))
      assert.strictEqual((yield* other.raft.status).term, term + 1)
      assert.isAbove(before, 0)
      assert.isAbove(clients.acknowledged.length, before)
      assert.isTrue(clients.errors.every((tag) => tag === "NotLeader" || tag === "Busy"), clients.errors.join(" "))
      yield* clients.settle(["n1", "n2", "n3"])
    })))

  it.effect("takes less than an election timeout, because the target does not wait", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const { leader, other } = yield* settled(nodes)

      const exit = yield* TestNodes.elapse(leader.raft.transfer(other.id), 100)

      assert.deepStrictEqual(exit, Exit.succeed(other.id))
    })))

  it.effect("succeeds ten times in a row, with one term each, while clients write", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const { leader: first } = yield* settled(nodes)
      const { term } = yield* first.raft.status
      const clients = yield* TestClients.start(nodes)
      for (let round = 0; round < 10; round++) {
        const { leader, other } = yield* settled(nodes)
        assert.deepStrictEqual(yield* result(leader.raft.transfer(other.id)), Exit.succeed(other.id))
      }

      const last = yield* nodes.awaitLeader
      assert.strictEqual((yield* last.raft.status).term, term + 10)
      yield* Effect.forEach(
        ["n1", "n2", "n3"],
        (id) => Effect.sync(() => assert.isAbove(nodes.get(id).applied.length, 10))
      )
      assert.isTrue(clients.errors.every((tag) => tag === "NotLeader" || tag === "Busy"), clients.errors.join(" "))
    })))

  it.effect("waits until a slow follower has caught up", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: { maxEntriesPerMessage: 4, maxEntriesInFlight: 8 } })
      const { leader, other } = yield* settled(nodes)
      yield* nodes.stop(other.id)
      const words = Array.from({ length: 100 }, (_, i) => `${i}`)
      yield* result(Effect.forEach(words, (word) => leader.raft.propose(bytes(word)), { concurrency: "unbounded" }))
      yield* nodes.start(other.id)

      const exit = yield* result(leader.raft.transfer(other.id))
      yield* TestClock.adjust(1000)

      assert.deepStrictEqual(exit, Exit.succeed(other.id))
      assert.deepStrictEqual(nodes.get(other.id).applied, ["first", ...words])
    })))

  it.effect("to the leader itself succeeds immediately and changes nothing", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const { leader } = yield* settled(nodes)
      const before = yield* leader.raft.status

      const exit = yield* result(leader.raft.transfer(leader.id))

      assert.deepStrictEqual(exit, Exit.succeed(leader.id))
      assert.deepStrictEqual(yield* leader.raft.status, before)
    })))

  it.effect("is rejected if the target is a learner or not a member, or if this node is not the leader", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const { leader, other } = yield* settled(nodes)
      yield* nodes.start("n4")
      yield* result(leader.raft.changeMembership({ _tag: "AddLearner", member: member("n4") }))

      assert.strictEqual(yield* rejectionOf(leader, "n4"), "NotVoter")
      assert.strictEqual(yield* rejectionOf(leader, "n9"), "NotVoter")
      assert.match((yield* Effect.flip(leader.raft.transfer("n9"))).message, /n9 is not a member.*: n1, n2, n3$/)
      assert.strictEqual(yield* rejectionOf(other, leader.id), "NotLeader")
      assert.strictEqual((yield* nodes.awaitLeader).id, leader.id)
    })))

  it.effect("to a dead node blocks commands for at most an election timeout", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: { requestTimeout: 10_000 } })
      const { leader, other } = yield* settled(nodes)
      const { term } = yield* leader.raft.status
      yield* nodes.stop(other.id)

      const pending = yield* Effect.forkChild(Effect.flip(leader.raft.transfer(other.id)), { startImmediately: true })
      yield* TestClock.adjust(550)
      const reason = pending.pollUnsafe()
      const written = yield* TestNodes.elapse(leader.raft.propose(bytes("second")), 100)
      const seen = yield* result(leader.raft.read("count"))

      assert.deepInclude(reason?._tag === "Success" ? reason.value : reason, {
        _tag: "TransferError",
        reason: "Timeout"
      })
      assert.deepStrictEqual([written, seen], [Exit.succeed(2), Exit.succeed(2)])
      assert.deepStrictEqual([(yield* leader.raft.status).role, (yield* leader.raft.status).term], ["leader", term])
    })))

  it.effect("to a node that becomes unreachable also fails, and the leader continues", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: { requestTimeout: 2000 } })
      const { leader, other } = yield* settled(nodes)
      yield* nodes.network.cut(leader.id, other.id)

      const reason = yield* rejectionOf(leader, other.id)
      const written = yield* result(leader.raft.propose(bytes("second")))

      assert.strictEqual(reason, "Timeout")
      assert.deepStrictEqual(written, Exit.succeed(2))
    })))

  it.effect("is superseded by a later transfer if TimeoutNow was not sent yet", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const { leader, other } = yield* settled(nodes)
      const third = nodes.running().find((node) => node !== leader && node !== other) ?? leader
      yield* nodes.stop(other.id)
      yield* result(leader.raft.propose(bytes("second")))

      const both = yield* result(
        Effect.all([Effect.flip(leader.raft.transfer(other.id)), leader.raft.transfer(third.id)], {
          concurrency: "unbounded"
        })
      )

      if (Exit.isFailure(both)) return assert.fail(`${both.cause}`)
      const [error, newLeader] = both.value
      assert.isTrue(error._tag === "TransferError" && error.reason === "Superseded")
      assert.strictEqual(newLeader, third.id)
    })))

  it.effect("blocks membership changes while it is in progress; they succeed afterwards", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ config: { requestTimeout: 2000 } })
      const { leader, other } = yield* settled(nodes)
      yield* nodes.stop(other.id)
      yield* Effect.forkChild(Effect.exit(leader.raft.transfer(other.id)), { startImmediately: true })
      const add = leader.raft.changeMembership({ _tag: "AddLearner", member: member("n4") })

      const early = yield* result(Effect.flip(add))
      yield* TestClock.adjust(2000)
      const later = yield* result(add)

      assert.isTrue(Exit.isSuccess(early) && early.value._tag === "MembershipError" && early.value.reason === "Pending")
      assert.isTrue(Exit.isSuccess(later))
    })))
})
