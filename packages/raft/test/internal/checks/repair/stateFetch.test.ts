import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Schema } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import * as Logs from "../../../../../../test/fixtures/Logs.ts"
import { member, seeded } from "../../../../../../test/fixtures/TestNodes.ts"
import * as FakePart from "../../parts/FakePart.ts"
import * as MixedCluster from "../../parts/MixedCluster.ts"

const { errorOf, eventually, run } = MixedCluster

const State = Schema.Struct({ total: Schema.Int, notes: Schema.Array(Schema.String), bonusAt: Schema.Finite })

const serviceOf = (version: number) => {
  class Points extends Replicated.Service<Points>()("test/Points", {
    state: State,
    commands: {
      Award: Replicated.command({ success: Schema.Int, version }),
      Note: Replicated.command({ payload: { length: Schema.Int } }),
      Promise: Replicated.command({ payload: { after: Schema.Int } })
    },
    queries: { Get: Replicated.query({ success: State }) }
  }) {}
  return Points
}

/** `Award` adds as many points as its version, unless `award` says otherwise. */
const pointsOf = (version: number, award = () => version) =>
  serviceOf(version).toLayer(
    { total: 0, notes: [], bonusAt: 0 },
    {
      Award: (state) => [{ ...state, total: state.total + award() }, state.total + award()],
      Note: (state, { length }) => [{ ...state, notes: [...state.notes, "é".repeat(length)] }, undefined],
      Promise: (state, { after }, _, now) => [{ ...state, bonusAt: now + after }, undefined],
      Get: (state) => state
    },
    {
      due: ({ bonusAt }) => bonusAt || Number.POSITIVE_INFINITY,
      onDue: (state) => ({ ...state, total: state.total + 100, bonusAt: 0 })
    }
  )

class Unreadable extends Replicated.Service<Unreadable>()("test/Points", {
  state: Schema.String,
  commands: {},
  queries: {}
}) {}

const nodeOf = (points: Replicated.NodeLayer<never>, hasPart = true): MixedCluster.NodeOf => (disk, options) =>
  hasPart
    ? Replicated.node([FakePart.make(FakePart.Words, disk), MixedCluster.counter(), points], options)
    : Replicated.node([MixedCluster.counter(), points], options)

const [v1, v2] = [nodeOf(pointsOf(1)), nodeOf(pointsOf(2))]

type Node = { readonly services: Context.Context<Raft.Raft> }

const Points = serviceOf(1)
const points = ({ services }: Node) => Context.getUnsafe(services, Points)
const totalOf = (node: Node) => Effect.map(run(points(node).Get()), ({ total }) => total)
const blockedOf = (node: Node) => Effect.map(Context.get(node.services, Raft.Raft).explain(), ({ blocked }) => blocked)

/** Passes each message that the node receives on the channel for snapshots to `admit`, which may drop it. */
const observed = (node: MixedCluster.NodeOf, admit: (bytes: Uint8Array) => boolean): MixedCluster.NodeOf => (...args) =>
  Layer.updateService(node(...args), Transport, (transport) => ({
    ...transport,
    join: (self, receive) =>
      Effect.map(transport.join(self, receive), (connection) => ({
        ...connection,
        notes: {
          ...connection.notes!,
          listen: (listener) =>
            connection.notes!.listen((bytes, ...rest) => {
              if (bytes[0] !== 8 || admit(bytes)) listener(bytes, ...rest)
            })
        }
      }))
  }))

it.effect.each([false, true])(
  "an edited command rolls out and back, and all nodes restart afterwards (part: %s)",
  (hasPart) =>
    seeded(Effect.gen(function*() {
      const cluster = yield* MixedCluster.make({ node: nodeOf(pointsOf(1), hasPart) })
      const ids = ["n1", "n2", "n3"]
      let [total, count] = [yield* run(points(cluster.leader).Award()), 0]
      for (const version of [2, 1]) {
        const node = nodeOf(pointsOf(version), hasPart)
        for (const id of ids) {
          const restarted = yield* cluster.restart(id, node)
          assert.strictEqual(yield* run(restarted.counter.Add({ amount: 1 })), ++count)
          assert.strictEqual(yield* totalOf(restarted), total)
        }
        for (const id of ids) yield* cluster.stop(id)
        for (const id of ids) yield* cluster.start(id, node)
        assert.strictEqual(yield* run(points(yield* cluster.awaitLeader).Award()), total += version)
        yield* TestClock.adjust(3000)
        assert.deepStrictEqual(yield* cluster.alarms, [])
      }
    }))
)

it.effect("a part applies its own commands from the log, and the source takes no snapshot", () =>
  seeded(Effect.gen(function*() {
    const { alarms, followers: [absent, other], leader, start, stop } = yield* MixedCluster.make({ node: v1 })
    yield* run(points(leader).Promise({ after: 2000 }))
    yield* stop(absent!.id)
    const words = ["a", "b", "c", "d".repeat(100_000), "e"]
    for (const word of words) yield* run(Effect.andThen(points(other!).Award(), other!.words.propose(word)))
    yield* TestClock.adjust(3000)
    yield* run(points(leader).Promise({ after: 3000 }))
    let received = 0
    const node = yield* start(absent!.id, observed(v2, ({ length }) => (received += length) > 0))
    assert.strictEqual(yield* totalOf(node), 105)
    assert.deepStrictEqual(yield* run(node.words.read(undefined)), words)
    assert.strictEqual(node.disk.restores, 0)
    assert.isBelow(received, 5000)
    for (const { raft } of [leader, other!]) assert.strictEqual((yield* raft.explain()).log.snapshot, 0)
    yield* TestClock.adjust(5000)
    assert.strictEqual(yield* totalOf(node), 205)
    assert.deepStrictEqual(yield* alarms, [])
  })))

it.effect("requests wait while a large state arrives over a lossy link, under write load", () =>
  seeded(Effect.gen(function*() {
    const { alarms, followers: [follower], leader, restart } = yield* MixedCluster.make({ node: v1 })
    yield* run(Effect.andThen(points(leader).Award(), points(leader).Note({ length: 300_000 })))
    const load = yield* Effect.forkChild(
      Effect.replicateEffect(Effect.delay(leader.counter.Add({ amount: 1 }), 50), 40)
    )
    let chunks = 0
    const node = yield* restart(follower!.id, observed(v2, () => ++chunks !== 2))
    yield* TestClock.adjust(800)
    assert.include((yield* node.raft.explain()).reasons.join(), "is fetching the typed state")
    const [{ notes }, length] = yield* run(
      Effect.all([points(node).Get(), node.words.propose("a")], { concurrency: 2 })
    )
    assert.deepStrictEqual([notes, length], [["é".repeat(300_000)], 1])
    yield* run(Fiber.join(load))
    assert.strictEqual(yield* run(node.counter.Total()), 40)
    assert.deepStrictEqual(yield* alarms, [])
  })))

it.effect("a fetched state and its wrong source do not outvote the correct member", () =>
  seeded(Effect.gen(function*() {
    const wrong = new Set<string>()
    const { followers: [absent, correct], leader, start, stop } = yield* MixedCluster.make({
      node: (disk, options) => nodeOf(pointsOf(1, () => wrong.has(options.id) ? 7 : 1))(disk, options)
    })
    wrong.add(leader.id)
    yield* stop(absent!.id)
    yield* run(points(leader).Award())
    assert.strictEqual(yield* totalOf(yield* start(absent!.id, v2)), 7)
    yield* Effect.replicateEffect(Effect.andThen(run(leader.counter.Add({ amount: 1 })), TestClock.adjust(2000)), 3)
    assert.strictEqual(yield* totalOf(correct!), 1)
  })))

it.effect("a new member fetches the state if the log has commands of an earlier version", () =>
  seeded(Effect.gen(function*() {
    const { disks, leader, start } = yield* MixedCluster.make({ ids: ["n1"], node: v1 })
    yield* run(Effect.andThen(points(leader).Award(), leader.words.propose("a")))
    disks.set("n2", { log: MemoryStorage.makeDisk(), part: new FakePart.FakeDisk() })
    const node = yield* start("n2", (disk, { id }) => v2(disk, { id }))
    yield* run(leader.raft.addVoter(member("n2")))
    assert.strictEqual(yield* totalOf(node), 1)
    assert.deepStrictEqual(yield* run(node.words.read(undefined)), ["a"])
  })))

it.effect("if all members restart with an edited command, they resume once one is rolled back", () =>
  seeded(Effect.gen(function*() {
    const { all, leader, restart, start, stop } = yield* MixedCluster.make({ node: v1 })
    yield* run(points(leader).Award())
    for (const { id } of all()) yield* stop(id)
    for (const id of ["n1", "n2", "n3"]) yield* start(id, v2)
    yield* TestClock.adjust(5000)
    for (const node of all()) assert.match(String(yield* blockedOf(node)), /entries: test\/Points: .*resumes once/)
    yield* restart("n3", v1)
    for (const node of all()) yield* eventually(Effect.map(blockedOf(node), (reason) => reason === null))
    for (const node of all()) assert.strictEqual(yield* totalOf(node), 1)
  })))

it.effect("an unreadable state blocks the node with one error, after one request to each member", () => {
  const errors: Array<string> = []
  return seeded(
    Effect.gen(function*() {
      const { followers: [follower], leader, restart } = yield* MixedCluster.make({ node: v1 })
      yield* run(points(leader).Award())
      let responses = 0
      const layer = Unreadable.toLayer("", {}, { due: () => Number.POSITIVE_INFINITY, onDue: (state) => state })
      const node = yield* restart(follower!.id, observed(nodeOf(layer), () => ++responses > 0))
      yield* TestClock.adjust(20_000)
      assert.deepStrictEqual([responses, errors.length], [2, 1])
      assert.match(errors.join(), /either: test\/Points: .*If a newer version wrote it, start that version/)
      assert.deepInclude(yield* errorOf(node.words.propose("a")), { _tag: "Busy", kind: "Blocked" })
      assert.strictEqual(yield* totalOf(yield* restart(node.id, v1)), 1)
    }).pipe(Effect.provide(Logs.into(errors, "Error")))
  )
})

it.effect("a sole node fails its start, and the previous version still has the data", () =>
  seeded(Effect.gen(function*() {
    const { leader, restart } = yield* MixedCluster.make({ ids: ["n1"], node: v1 })
    yield* run(points(leader).Award())
    const layer = Unreadable.toLayer("", {}, { due: () => Number.POSITIVE_INFINITY, onDue: (state) => state })
    const { services } = yield* restart("n1", nodeOf(layer))
    const { message } = yield* errorOf(Effect.provide(Raft.ready, services))
    assert.match(message, /test\/Points: .*Start the node with/)
    assert.strictEqual(yield* totalOf(yield* restart("n1", v1)), 1)
  })))
