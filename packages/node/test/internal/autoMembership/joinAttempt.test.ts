/** One attempt to join, on an in-memory network. There, a node's address is its ID. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { Raft } from "effect-raft"
import { LastResort, LogPosition } from "effect-raft/engine"
import { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"
import * as JoinAttempt from "../../../src/internal/autoMembership/joinAttempt.ts"
import { JoinStage } from "../../../src/internal/autoMembership/joinStage.ts"

const { member } = TestNodes
const finish = <A, E>(effect: Effect.Effect<A, E>) => Effect.flatten(TestNodes.result(effect))
const peersOf = (...ids: Array<string>) => ids.map(member)
const idsOf = ({ raft }: TestNodes.Node) => Effect.map(raft.status, ({ members }) => members.map(({ id }) => id))

const attempt = (
  nodes: TestNodes.TestNodes,
  id: string,
  peers: JoinAttempt.Options["peers"],
  { join = nodes.network.join, raft = nodes.get(id).raft } = {}
) =>
  JoinAttempt.run({ peers, cluster: undefined, electionTimeout: 500 }, () => {}).pipe(
    Effect.provideService(Raft.Raft, raft),
    Effect.provideService(Transport, Transport.of({ join }))
  )

/** A transport that holds back every message after the first `count`, until `release`. */
const holdingAfter = ({ network }: TestNodes.TestNodes, count: number) => {
  const held: Array<() => boolean> = []
  const join: typeof network.join = (self, receive) =>
    Effect.map(network.join(self, receive), (connection) => {
      const notes = connection.notes!
      const send: typeof notes.send = (to, note) =>
        count-- > 0 ? notes.send(to, note) : held.push(() => notes.send(to, note)) > 0
      return { ...connection, notes: { ...notes, send } }
    })
  const release = () => {
    count = Infinity
    for (const send of held) send()
  }
  return { join, release, isHolding: () => held.length > 0 }
}

it.effect("does not undo a change that an operator makes between any two of its requests", () =>
  Effect.gen(function*() {
    const stages = new Set<string>()
    for (let count = 0, isLast = false; !isLast; count++) {
      isLast = yield* Effect.scoped(Effect.gen(function*() {
        const nodes = yield* TestNodes.make({ ids: ["n1"] })
        const leader = yield* nodes.awaitLeader
        yield* nodes.start("n2")
        const { isHolding, join, release } = holdingAfter(nodes, count)
        const joining = yield* Effect.forkChild(attempt(nodes, "n2", peersOf("n1", "n2"), { join }))
        // One large step would pass the time before the responses have been handled.
        yield* Effect.replicateEffect(TestClock.adjust(10), 30)
        if (!isHolding()) return true
        yield* finish(leader.raft.changeMembership({ _tag: "AddLearner", member: member("other") }))
        release()
        stages.add((yield* finish(Fiber.join(joining)))._tag)
        assert.include(yield* idsOf(leader), "other", `after ${count} requests`)
        return false
      }))
    }
    assert.sameMembers([...stages], ["CatchingUp", "RequestFailed"])
  }))

it.effect("joins no cluster if the peers belong to two", () =>
  Effect.gen(function*() {
    const nodes = yield* TestNodes.make({ ids: ["n1"] })
    yield* nodes.start("n2", peersOf("n2"))
    yield* nodes.start("n3")
    yield* TestClock.adjust("5 seconds")
    assert.deepStrictEqual(yield* finish(attempt(nodes, "n3", peersOf("n1", "n2", "n3"))), JoinStage.SeveralClusters())
  }))

it.effect("does not join another cluster with its own data", () =>
  Effect.gen(function*() {
    const nodes = yield* TestNodes.make({ ids: ["n1"] })
    yield* nodes.start("n2", peersOf("n2"))
    yield* TestClock.adjust("5 seconds")
    yield* finish(nodes.get("n2").raft.changeMembership({ _tag: "AddLearner", member: member("n3") }))
    assert.deepStrictEqual(yield* finish(attempt(nodes, "n2", peersOf("n1"))), JoinStage.ForeignData())
  }))

it.effect("stores no address at which another node, or none, responds", () =>
  Effect.gen(function*() {
    const nodes = yield* TestNodes.make({ ids: ["n1"] })
    const leader = yield* nodes.awaitLeader
    yield* nodes.start("n2")
    for (const address of ["n1", "nowhere"]) {
      const stage = yield* finish(attempt(nodes, "n2", [member("n1"), { id: "n2", address }]))
      assert.include(stage, { _tag: "WrongAddress", address })
    }
    assert.deepStrictEqual(yield* idsOf(leader), ["n1"])
  }))

it.effect("does not inherit a predecessor's address at which it does not respond", () =>
  Effect.gen(function*() {
    const nodes = yield* TestNodes.make({ allowsQuorumBootstrap: true })
    yield* nodes.stop("n3")
    yield* nodes.start("n3-0000000a")
    yield* TestClock.adjust("10 seconds")
    const stage = yield* finish(attempt(nodes, "n3-0000000a", peersOf("n1", "n2")))
    assert.deepStrictEqual(stage, JoinStage.Unlisted({ name: "n3" }))
  }))

it.effect("replaces a silent predecessor, and records why", () =>
  Effect.gen(function*() {
    const [nodes, id] = [yield* TestNodes.make({ allowsQuorumBootstrap: true }), "n3-0000000a"]
    yield* nodes.stop("n3")
    yield* nodes.start(id)
    yield* TestClock.adjust("10 seconds")
    const join = finish(attempt(nodes, id, [...peersOf("n1", "n2"), { id: "n3", address: id }]))
    assert.deepStrictEqual([(yield* join)._tag, (yield* join)._tag], ["CatchingUp", "Joined"])
    assert.deepStrictEqual(yield* idsOf(nodes.get(id)), ["n1", "n2", id])
    const history = yield* Effect.provideService(Raft.history, Raft.Raft, nodes.get(id).raft)
    assert.include(history.map(({ message }) => message).join(), `${id} asks to replace n3`)
  }))

it.effect("names a predecessor that still leads, although no request reaches it", () =>
  Effect.gen(function*() {
    const nodes = yield* TestNodes.make()
    const leader = yield* nodes.awaitLeader
    const id = `${leader.id}-0000000a`
    yield* nodes.start(id)
    yield* TestClock.adjust("1 second")
    const peers = peersOf("n1", "n2", "n3").map((peer) => peer.id === leader.id ? { ...peer, address: id } : peer)
    const join: typeof nodes.network.join = (self, receive) =>
      Effect.map(nodes.network.join(self, receive), (connection) => {
        const notes = connection.notes!
        const send: typeof notes.send = (to, note) => to !== leader.id && notes.send(to, note)
        return { ...connection, notes: { ...notes, send } }
      })
    assert.deepStrictEqual(yield* finish(attempt(nodes, id, peers, { join })), JoinStage.NameInUse({ by: leader.id }))
  }))

it.effect("hands over its leadership only if it is unlisted, and has left its stored address", () =>
  Effect.gen(function*() {
    const nodes = yield* TestNodes.make()
    const { id, raft } = yield* nodes.awaitLeader
    const { members, voters } = (yield* raft.summary).membership
    const peers = members.filter((each) => each.id !== id)
    yield* finish(attempt(nodes, id, peers))
    assert.strictEqual((yield* raft.status).leader, id)
    const moved = [...peers, { id, address: "former" }]
    yield* finish(raft.changeMembership({ _tag: "Replace", members: moved, voters }))
    yield* finish(attempt(nodes, id, peers))
    assert.notStrictEqual((yield* nodes.awaitLeader).id, id)
  }))

it.effect("names the silent peers if there is no leader", () =>
  Effect.gen(function*() {
    const nodes = yield* TestNodes.make()
    yield* Effect.forEach(["n2", "n3"], nodes.stop)
    const stage = yield* finish(attempt(nodes, "n1", peersOf("n1", "n2", "n3")))
    assert.deepStrictEqual(stage, JoinStage.NoLeader({ silent: ["n2", "n3"], unlisted: [] }))
  }))

describe("after a disaster recovery", () => {
  /** Only n1 has survived. */
  const recovered = Effect.gen(function*() {
    const nodes = yield* TestNodes.make()
    yield* nodes.awaitLeader
    yield* TestClock.adjust("1 second")
    yield* Effect.forEach(["n2", "n3"], nodes.stop)
    yield* TestClock.adjust("10 seconds")
    const { raft } = nodes.get("n1")
    const plan = LastResort.plan([yield* raft.summary])
    yield* finish(typeof plan === "string" ? Effect.die(plan) : raft.forceMembership(plan))
    return nodes
  })

  it.effect("a removed volume does not ask to join, but an empty one does", () =>
    Effect.gen(function*() {
      const nodes = yield* recovered
      yield* Effect.forEach(["n2", "n4"], (id) => nodes.start(id))
      assert.deepStrictEqual(yield* finish(attempt(nodes, "n2", peersOf("n1", "n2"))), JoinStage.MissedRecovery())
      yield* finish(attempt(nodes, "n4", peersOf("n1", "n4")))
      assert.deepStrictEqual(yield* idsOf(nodes.get("n1")), ["n1", "n4"])
    }))

  it.effect("a member that has not received the recovery yet keeps its place", () =>
    Effect.gen(function*() {
      const nodes = yield* recovered
      const own = nodes.get("n1").raft
      const summary = Effect.map(own.summary, (now) => ({ ...now, last: { index: 1, term: 1 } }))
      assert.isAbove(LogPosition.epochOf((yield* own.status).term), 0)
      const stage = yield* finish(attempt(nodes, "n1", peersOf("n1"), { raft: { ...own, summary } }))
      assert.strictEqual(stage._tag, "CatchingUp")
    }))
})
