/** Tests that nodes record past leaders and the reason for each leader change. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { LastResort } from "effect-raft/engine"
import * as Operator from "effect-raft/Operator"
import * as Raft from "effect-raft/Raft"
import { type Notes, Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import * as Logs from "../../../../../../test/fixtures/Logs.ts"
import * as TestNodes from "../../../../../../test/fixtures/TestNodes.ts"

const { bytes, result, seeded } = TestNodes

type Nodes = TestNodes.TestNodes

const leadersOf = (nodes: Nodes, id: string) => Effect.provideService(Raft.leaders, Raft.Raft, nodes.get(id).raft)

/** Returns the reason for the latest leader change, and asserts that all running nodes agree on it. */
const newestReason = Effect.fnUntraced(function*(nodes: Nodes) {
  const { id } = yield* nodes.awaitLeader
  yield* TestClock.adjust(100)
  const all = yield* Effect.forEach(nodes.running(), (node) => leadersOf(nodes, node.id))
  const reasons = new Set(all.map((leaders) => `${leaders.at(-1)?.leader}: ${leaders.at(-1)?.reason}`))
  assert.strictEqual(reasons.size, 1, [...reasons].join("\n"))
  return [...reasons].join().replace(`${id}: `, "")
})

const followers = (nodes: Nodes, leader: TestNodes.Node) => nodes.running().filter(({ id }) => id !== leader.id)

/** The side channel of the leader history, which is the first byte of its messages. */
const channel = 5

/** Intercepts the side-channel messages of each node. */
const intercept =
  (change: (notes: Notes) => Notes): NonNullable<TestNodes.Options["transport"]> => (_, __, transport) => ({
    join: (self, receive) =>
      Effect.map(transport.join(self, receive), ({ notes, ...connection }) => ({
        ...connection,
        ...(notes && { notes: change(notes) })
      }))
  })

describe("the leader history", () => {
  it.effect("records loss of contact with the previous leader, and logs one line per leader", () => {
    const lines: Array<string> = []
    return seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const first = yield* nodes.awaitLeader
      assert.strictEqual(yield* newestReason(nodes), "no leader was known")
      for (const { id } of followers(nodes, first)) yield* nodes.network.cut(first.id, id)
      yield* nodes.stop(first.id)
      yield* TestClock.adjust(2000)

      const reason = yield* newestReason(nodes)

      assert.match(reason, new RegExp(`^no contact with ${first.id} for \\d{3,4} ms$`))
      const second = yield* nodes.awaitLeader
      const { term } = yield* second.raft.status
      assert.deepStrictEqual(lines.filter((line) => line.includes(" is the leader in term ")), [
        `${first.id} is the leader in term 1: no leader was known`,
        `${second.id} is the leader in term ${term}: ${reason}`
      ])
      const leaders = yield* leadersOf(nodes, second.id)
      assert.deepStrictEqual(leaders.map(({ leader }) => leader), [first.id, second.id])
      assert.isAbove((leaders[1]?.since ?? 0) - (leaders[0]?.since ?? 0), 100)
    })).pipe(Effect.provide(Logs.into(lines)))
  })

  it.effect("records whether the application or an operator requested a transfer", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const first = yield* nodes.awaitLeader
      const [next] = followers(nodes, first)
      if (next === undefined) return assert.fail("there is no other node")
      yield* result(first.raft.transfer(next.id))
      const firstTransfer = `${first.id} transferred leadership to ${next.id}, because`
      assert.strictEqual(yield* newestReason(nodes), `${firstTransfer} the application on ${first.id} requested it`)

      const operator = yield* Effect.provideService(
        Operator.connect({ members: [TestNodes.member(next.id)], name: "operator@desk\nn9 is the leader in term 9" }),
        Transport,
        Transport.of({ join: nodes.network.join })
      )
      yield* result(operator.node(next.id).transfer(first.id))
      const secondTransfer = `${next.id} transferred leadership to ${first.id}, because`
      assert.strictEqual(
        yield* newestReason(nodes),
        `${secondTransfer} operator@desk\ufffdn9 is the leader in term 9 requested it`
      )
      assert.deepStrictEqual(
        yield* result(operator.node(next.id).leaders),
        Exit.succeed(yield* leadersOf(nodes, next.id))
      )
    })))

  it.effect("records a shutdown, a slow disk and a removal", () =>
    seeded(Effect.gen(function*() {
      const slow = new Set<string>()
      const nodes = yield* TestNodes.make({
        ids: ["n1", "n2", "n3", "n4", "n5"],
        config: { shutdownTimeout: 1000, maxDiskStall: 1000 },
        storage: (id, storage) => ({
          ...storage,
          write: (writes) => Effect.andThen(Effect.sleep(slow.has(id) ? 5000 : 0), storage.write(writes))
        })
      })
      const first = yield* nodes.awaitLeader
      yield* result(nodes.stop(first.id))
      assert.match(
        yield* newestReason(nodes),
        new RegExp(`^${first.id} transferred leadership to n\\d, because ${first.id} is shutting down$`)
      )

      const second = yield* nodes.awaitLeader
      slow.add(second.id)
      yield* Effect.forkChild(second.raft.propose(bytes("a")), { startImmediately: true })
      yield* TestClock.adjust(2000)
      slow.clear()
      yield* TestClock.adjust(10_000)
      assert.match(
        yield* newestReason(nodes),
        new RegExp(`^${second.id} transferred leadership to n\\d, because its disk is not responding$`)
      )

      const third = yield* nodes.awaitLeader
      yield* result(third.raft.remove(third.id))
      yield* nodes.stop(third.id)
      yield* TestClock.adjust(5000)
      assert.strictEqual(yield* newestReason(nodes), `${third.id} is no longer a voter`)
    })))

  it.effect("records a removal even if only one voter remains", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1", "n2"] })
      const { id, raft } = yield* nodes.awaitLeader
      yield* result(raft.remove(id))
      yield* nodes.stop(id)
      yield* TestClock.adjust(5000)
      assert.strictEqual(yield* newestReason(nodes), `${id} is no longer a voter`)
    })))

  it.effect("records a membership forced by an operator", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      yield* nodes.awaitLeader
      for (const id of ["n2", "n3"]) yield* nodes.stop(id)
      yield* TestClock.adjust(3000)
      const { raft } = nodes.get("n1")
      const plan = LastResort.plan([yield* raft.summary])
      if (typeof plan === "string") return assert.fail(plan)
      yield* result(raft.forceMembership(plan))

      assert.strictEqual(yield* newestReason(nodes), "an operator forced a new membership")
    })))

  it.effect("works with older versions, which send no reasons", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({
        transport: intercept((notes) => ({ ...notes, send: (to, note) => note[0] !== channel && notes.send(to, note) }))
      })
      const first = yield* nodes.awaitLeader
      const [next, other] = followers(nodes, first)
      if (next === undefined || other === undefined) return assert.fail("expected three nodes")
      yield* result(first.raft.transfer(next.id))
      yield* TestClock.adjust(100)
      assert.strictEqual((yield* leadersOf(nodes, next.id)).at(-1)?.reason, `${first.id} transferred leadership`)
      assert.isUndefined((yield* leadersOf(nodes, other.id)).at(-1)?.reason)
    })))

  it.effect("does not record a failed transfer", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const first = yield* nodes.awaitLeader
      const [next] = followers(nodes, first)
      yield* nodes.network.isolate(next?.id ?? "")
      assert.isTrue(Exit.isFailure(yield* result(first.raft.transfer(next?.id ?? ""))))
      yield* nodes.network.heal
      yield* TestClock.adjust(5000)
      assert.strictEqual((yield* nodes.awaitLeader).id, first.id)

      yield* nodes.stop(first.id)

      assert.match(yield* newestReason(nodes), new RegExp(`^no contact with ${first.id} for`))
    })))

  it.effect("does not attribute the re-election of a leader to its failed transfer", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1", "n2"] })
      const { id, raft } = yield* nodes.awaitLeader
      yield* TestClock.adjust(1000)
      yield* nodes.network.isolate(id)
      yield* Effect.forkChild(raft.transfer(id === "n1" ? "n2" : "n1"))
      yield* TestClock.adjust(10)
      // Abort the transfer and append an entry, so that only this node can win the next election.
      yield* result(raft.abortTransfer)
      yield* Effect.forkChild(raft.propose(bytes("a")))
      yield* TestClock.adjust(3000)
      yield* nodes.network.heal
      yield* TestClock.adjust(3000)
      assert.strictEqual(yield* newestReason(nodes), `${id} lost leadership and won the next election`)
    })))

  it.effect("truncates a long reason, and the new leader keeps running", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["a", "b", "c"].map((letter) => letter.repeat(80)) })
      const first = yield* nodes.awaitLeader
      const [next = assert.fail()] = followers(nodes, first)
      yield* result(first.raft.transfer(next.id))
      assert.isUndefined((yield* next.raft.status).stopped)
      assert.include(yield* newestReason(nodes), "transferred leadership")
    })))

  it.effect("keeps the time and the reason of the current leader when a follower restarts", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const [{ id } = assert.fail()] = followers(nodes, yield* nodes.awaitLeader)
      yield* TestClock.adjust(5000)
      const before = yield* leadersOf(nodes, id)
      yield* nodes.stop(id)
      yield* nodes.start(id)
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(yield* leadersOf(nodes, id), before)
    })))

  it.effect("accepts reasons only from the leader, and ignores malformed messages", () =>
    seeded(Effect.gen(function*() {
      const listeners: Array<Parameters<Notes["listen"]>[0]> = []
      const nodes = yield* TestNodes.make({
        transport: intercept((notes) => ({
          ...notes,
          listen: (receive) => {
            listeners.push(receive)
            notes.listen(receive)
          }
        }))
      })
      const { id } = yield* nodes.awaitLeader
      yield* TestClock.adjust(100)
      const forged = JSON.stringify({ term: 1, reason: "a lie" })
      for (const receive of listeners) {
        const deliver = (text: string, from: string, isClient = false) =>
          receive(Uint8Array.of(channel, ...bytes(text)), from, isClient)
        deliver(forged, "n9")
        deliver(forged, id, true)
        for (const text of ["", "{", "{}", JSON.stringify({ term: 1, reason: "long".repeat(1000) })]) deliver(text, id)
        receive(Uint8Array.of(channel, 0xff), id, false)
      }
      assert.strictEqual(yield* newestReason(nodes), "no leader was known")
    })))

  it.effect("survives a rolling restart", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const { id } = yield* nodes.awaitLeader
      const before = yield* leadersOf(nodes, id)
      for (const each of ["n1", "n2", "n3"]) {
        yield* result(nodes.stop(each))
        yield* TestClock.adjust(3000)
        yield* nodes.start(each)
        yield* nodes.awaitLeader
        yield* TestClock.adjust(3000)
      }
      for (const each of ["n1", "n2", "n3"]) {
        const leaders = yield* leadersOf(nodes, each)
        assert.deepStrictEqual(leaders[0], before[0])
        const terms = leaders.map(({ term }) => term)
        assert.deepStrictEqual(terms, [...new Set(terms)].sort((one, other) => one - other))
      }
    })))

  it.effect("survives a simultaneous restart of all nodes", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const { id, raft } = yield* nodes.awaitLeader
      yield* result(raft.transfer(id === "n1" ? "n2" : "n1"))
      yield* TestClock.adjust(1000)
      const before = yield* leadersOf(nodes, "n3")
      yield* Effect.forEach(["n1", "n2", "n3"], (each) => result(nodes.stop(each)), { concurrency: "unbounded" })
      for (const each of ["n1", "n2", "n3"]) yield* nodes.start(each)
      yield* nodes.awaitLeader
      assert.deepStrictEqual((yield* leadersOf(nodes, "n3")).slice(0, 2), before)
    })))

  it.effect("is bounded", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1", "n2"] })
      for (let iteration = 0; iteration < 105; iteration++) {
        const { id, raft } = yield* nodes.awaitLeader
        yield* result(raft.transfer(id === "n1" ? "n2" : "n1"))
      }
      const leaders = yield* leadersOf(nodes, "n1")
      assert.deepStrictEqual([leaders.length, leaders.at(-1)?.term], [100, 106])
    })))
})
