/** What the loops of automatic membership report, on an in-memory network. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Layer } from "effect"
import { MemoryNetwork, MemoryStorage, Raft } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import * as Logs from "../../../../../test/fixtures/Logs.ts"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"
import * as AutoMembership from "../../../src/internal/autoMembership/autoMembership.ts"
import * as Hosts from "../../../src/internal/hosts.ts"
import * as Startup from "../../../src/internal/startup.ts"

const members = ["n1", "n2", "n3"].map((name) => ({ id: `${name}-0000000a`, address: `${name}:1` }))

/** The log of a voter whose two peers are stopped. */
const logOf = Effect.fnUntraced(function*(wrap: (raft: Raft.Raft["Service"]) => Raft.Raft["Service"] = (raft) => raft) {
  const lines: Array<string> = []
  const network = Layer.succeed(MemoryNetwork.MemoryNetwork, MemoryNetwork.make({ delay: [1, 1] }))
  const transport = yield* Layer.build(Layer.provide(MemoryNetwork.layerTransport, network))
  yield* Startup.layer(Hosts.ofServices([]), {
    node: { id: "n1-0000000a", bootstrap: { members } },
    layers: Layer.merge(MemoryStorage.layer, Layer.succeedContext(transport)),
    join: AutoMembership.start({ peers: [], cluster: undefined, electionTimeout: 500 }).pipe(
      Effect.updateService(Raft.Raft, wrap),
      Effect.provideContext(transport)
    )
  }).pipe(
    Layer.provide(Logs.into(lines)),
    Layer.build,
    Effect.forkScoped
  )
  yield* TestClock.adjust("40 seconds")
  return lines
})

it.effect("does not say that a voter without a quorum is waiting to join", () =>
  Effect.gen(function*() {
    const line = (yield* logOf()).findLast((line) => line.includes("needs a quorum of")) ?? ""
    assert.include(line, "is not ready: no peer has a leader")
  }))

it.effect("logs a defect in a loop, and restarts the loop", () =>
  Effect.gen(function*() {
    const lines = yield* logOf((raft) => ({ ...raft, summary: Effect.die("broken") }))
    assert.isAbove(lines.filter((line) => line.includes("failed while joining")).length, 1)
  }))

/** Starts the loops on a node, and returns the fiber that waits until it has joined. A node's address is its ID. */
const startOn = Effect.fnUntraced(function*(nodes: TestNodes.TestNodes, id: string, ids: ReadonlyArray<string>) {
  const peers = ids.map((address) => ({ id: address.slice(0, 2), address }))
  const onNode = Effect.provideService(Raft.Raft, nodes.get(id).raft)
  const { wait } = yield* onNode(AutoMembership.start({ peers, cluster: undefined, electionTimeout: 500 })).pipe(
    Effect.provideService(Transport, Transport.of({ join: nodes.network.join }))
  )
  return yield* Effect.forkScoped(onNode(wait))
})

const rolesOn = ({ raft }: TestNodes.Node) =>
  Effect.map(raft.status, ({ members }) => members.map(({ id, role }) => `${id} ${role}`))

it.effect("promotes a node that has joined, and does not add it again after an operator has removed it", () =>
  Effect.gen(function*() {
    const nodes = yield* TestNodes.make({ ids: ["n1"] })
    yield* nodes.start("n2")
    for (const id of ["n1", "n2"]) yield* startOn(nodes, id, ["n1", "n2"])
    yield* TestClock.adjust("15 seconds")
    const leader = nodes.get("n1")
    assert.deepStrictEqual(yield* rolesOn(leader), ["n1 voter", "n2 voter"])
    yield* yield* TestNodes.result(leader.raft.changeMembership({ _tag: "Remove", id: "n2" }))
    yield* TestClock.adjust("10 seconds")
    assert.deepStrictEqual(yield* rolesOn(leader), ["n1 voter"])
  }))

it.effect("lets a successor's application start only once its predecessor has left", () =>
  Effect.gen(function*() {
    const [nodes, id] = [yield* TestNodes.make(), "n3-0000000a"]
    const leader = yield* nodes.awaitLeader
    yield* nodes.start(id)
    yield* yield* TestNodes.result(leader.raft.changeMembership({ _tag: "AddLearner", member: TestNodes.member(id) }))
    const joined = yield* startOn(nodes, id, ["n1", "n2", id])
    yield* TestClock.adjust("2 seconds")
    assert.isUndefined(joined.pollUnsafe())
    yield* nodes.stop("n3")
    yield* yield* TestNodes.result(Fiber.join(joined))
    assert.deepStrictEqual(yield* rolesOn(nodes.get(id)), ["n1 voter", "n2 voter", `${id} voter`])
  }))
