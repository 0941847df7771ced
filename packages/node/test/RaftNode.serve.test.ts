/** `serve` on layers in memory. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { assert, describe, expectTypeOf, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { MemoryStorage, Raft } from "effect-raft"
import { Storage } from "effect-raft/Storage"
import type { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import * as Logs from "../../../test/fixtures/Logs.ts"
import { count, counter, custom, environment, node, transport, visit, Visits, warningsOf } from "./fixtures/Served.ts"

const inTest = Layer.provide(node, RaftNode.layerTest)

it("requires its storage, transport and settings", () => {
  expectTypeOf<Layer.Services<typeof node>>().toEqualTypeOf<Storage | Transport | RaftNode.NodeSettings>()
  expectTypeOf<Layer.Services<typeof inTest>>().toEqualTypeOf<never>()
})

it.layer(Layer.provide(inTest, environment({ RAFT_MEMBERS: "invalid", RAFT_HEARTBEAT_INTERVAL: "invalid" })))((it) => {
  it.effect("runs on layerTest, which reads no variable", () =>
    Effect.map(visit, (total) => assert.strictEqual(total, 1)))
})

it.effect("starts empty on each build of layerTest", () =>
  Effect.gen(function*() {
    for (const _ of [1, 2]) assert.strictEqual(yield* Effect.provide(visit, inTest), 1)
  }))

it.effect("uses a storage that is provided before layerTest", () =>
  Effect.gen(function*() {
    const onDisk = node.pipe(
      Layer.provide(MemoryStorage.layerDisk(MemoryStorage.makeDisk())),
      Layer.provide(RaftNode.layerTest)
    )
    assert.notInclude(yield* warningsOf(onDisk), "ignores")
    for (const total of [1, 2]) assert.strictEqual(yield* Effect.provide(visit, onDisk), total)
  }))

it.effect("is one node for all layers that depend on it", () =>
  Effect.gen(function*() {
    const user = () => Layer.provide(Layer.effectDiscard(visit), node)
    const all = Layer.provide(Layer.mergeAll(user(), user(), node), RaftNode.layerTest)
    assert.strictEqual(yield* Effect.provide(visit, all), 3)
  }))

it.effect("is another node on another layerTest or storage, even while the first one runs", () =>
  Effect.gen(function*() {
    yield* visit
    assert.strictEqual(yield* Effect.provide(count, Layer.provide(custom, RaftNode.layerTest)), 1)
    assert.strictEqual(yield* Effect.provide(visit, Layer.provide(node, RaftNode.layerTest)), 1)
    const swapped = Layer.provide(node, [MemoryStorage.layer, Layer.fresh(transport)])
    assert.strictEqual(yield* Effect.provide(visit, swapped), 1)
    assert.strictEqual(yield* visit, 2)
  }).pipe(Effect.provide(Layer.provideMerge(node, RaftNode.layerTest))))

it.effect("refuses a state machine that another node runs", () =>
  Effect.gen(function*() {
    const member = () => Layer.provide(Layer.provide(RaftNode.serveStateMachine, counter), RaftNode.layerTest)
    const exit = yield* Effect.exit(Layer.build(Layer.merge(member(), member())))
    assert.include(String(exit), "already runs this StateMachine")
  }))

it.effect("refuses a state machine that an earlier node has run, unless that node has failed to start", () =>
  Effect.gen(function*() {
    const machine = Layer.succeedContext(yield* Layer.build(counter))
    const layer = Layer.provide(RaftNode.serveStateMachine, [machine, RaftNode.layerTest])
    const open = () => Effect.die("locked")
    const locked = Layer.effect(
      Storage,
      Effect.map(MemoryStorage.make(MemoryStorage.makeDisk()), (all) => ({ ...all, open }))
    )
    const failing = Layer.provide(RaftNode.serveStateMachine, [machine, RaftNode.layerTest, locked])
    assert.include(String(yield* Effect.exit(Effect.provide(count, failing))), "locked")
    assert.strictEqual(yield* Effect.provide(count, layer), 1)
    assert.include(String(yield* Effect.exit(Effect.provide(count, layer))), "an earlier node")
  }))

const onDisk = <A, E>(layer: Layer.Layer<A, E, Layer.Services<typeof node>>, disk: MemoryStorage.MemoryDisk) =>
  Layer.provide(layer, [RaftNode.layerTest, MemoryStorage.layerDisk(disk)])

it.effect("a node with SQL refuses the log of a custom state machine, and leaves it usable", () =>
  Effect.gen(function*() {
    const disk = MemoryStorage.makeDisk()
    yield* Effect.provide(count, onDisk(custom, disk))
    const exit = yield* Effect.exit(Effect.scoped(Layer.build(onDisk(RaftNode.serve([Sql.service()]), disk))))
    assert.include(String(exit), "another kind of service")
    assert.strictEqual(yield* Effect.provide(count, onDisk(custom, disk)), 2)
  }))

it.effect("a custom state machine says that its log belongs to a node of services", () =>
  Effect.gen(function*() {
    const [disk, lines] = [MemoryStorage.makeDisk(), [] as Array<string>]
    yield* Effect.provide(visit, onDisk(node, disk))
    yield* Effect.forkScoped(Layer.build(Layer.provide(onDisk(custom, disk), Logs.into(lines))))
    yield* TestClock.adjust("10 seconds")
    assert.include(lines.join("\n"), "start it with RaftNode.serve")
  }))

it.effect("a test refuses a node that has its production settings", () =>
  Effect.gen(function*() {
    const production = Layer.provide(node, [
      MemoryStorage.layer,
      transport,
      RaftNode.layerSettings({ directory: "data" })
    ])
    const exits = [
      yield* Effect.exit(Layer.build(Layer.provide(production, RaftNode.layerTest))),
      yield* Effect.exit(TestCluster.scenario(production, () => Effect.void))
    ]
    for (const exit of exits) assert.include(String(exit), "already has its production layers")
  }))

it.effect("the settings refuse `allows`, which would limit no client there", () =>
  Effect.gen(function*() {
    const options = { directory: "unused", allows: [] }
    const error = yield* Effect.flip(Layer.build(RaftNode.layerSettings(options)))
    assert.include(error.message, "pass `allows` to RaftNode.serve")
  }))

it.effect("a TestCluster refuses a node that has its own layers", () =>
  Effect.map(
    Effect.exit(TestCluster.scenario(inTest, () => Effect.void)),
    (exit) => assert.include(String(exit), "the node has its own settings")
  ))

it.effect.each([["RaftNode.layerFiles", RaftNode.layerFiles], ["RaftNode.layerTcp", RaftNode.layerTcp()]] as const)(
  "%s asks for production settings in a test",
  ([, layer]) =>
    Effect.gen(function*() {
      const error = yield* Effect.flip(
        Layer.build(Layer.provide(layer as Layer.Layer<never, Error, RaftNode.NodeSettings>, RaftNode.layerTest))
      )
      assert.include(error.message, "RaftNode.layerSettings")
    })
)

describe.each([["services", node, visit], ["a state machine", custom, count]] as const)(
  "a node with %s",
  (_, layer, add) => {
    it.effect("runs in a TestCluster, and survives a partition", () =>
      TestCluster.scenario(layer as typeof node, (cluster) =>
        Effect.gen(function*() {
          for (const id of ["n1", "n2", "n3"]) yield* cluster.node(id).run(add as typeof visit)
          yield* cluster.leader.isolate
          assert.strictEqual(yield* cluster.leader.run(add as typeof visit), 4)
        })))
  }
)

it("is a subject of TestCluster.run, and an older release of one", () => {
  const report = TestCluster.run(
    {
      service: Visits,
      layer: node,
      releases: [{ layer: RaftNode.serve([Visits.layer]) }],
      model: { initial: 0, apply: (total: number) => [total + 1, total + 1] },
      action: Effect.void,
      perform: (visits) => Effect.provideContext(visit, Context.make(Visits, visits))
    },
    { seed: 1, faults: 1, clients: 1 }
  )
  assert.strictEqual(report.verdict, "good", report.why)
})

it.effect("gives each build of a custom state machine its own state", () =>
  Effect.gen(function*() {
    const inMemory = Layer.provide(custom, RaftNode.layerTest)
    const twice = Effect.andThen(count, Effect.andThen(count, Raft.Raft.use((raft) => raft.read("count"))))
    for (const _ of [1, 2]) assert.strictEqual(yield* Effect.provide(twice, inMemory), 2)
  }))

it.effect.each<[string, Layer.Layer<never, unknown>]>([
  ["Storage", MemoryStorage.layer],
  ["NodeSettings", Layer.provide(RaftNode.layerSettings({ directory: "unused" }), environment({}))]
])("layerMemory does not start with a provided %s", ([name, provided]) =>
  Effect.gen(function*() {
    const exit = yield* Effect.exit(warningsOf(Layer.provide(RaftNode.layerMemory([]), provided)))
    assert.match(String(exit), new RegExp(`^Failure.*ignores the ${name}.*RaftNode.serve`))
  }))

describe("a layer that a node ignores causes a warning", () => {
  const memory = RaftNode.layerMemory([])
  const simulated = RaftNode.layerSimulated([])({ id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] } })

  it.effect.each<[string, Layer.Layer<never, unknown>, RegExp]>([
    ["layerMemory, Transport", Layer.provide(memory, transport), /ignores the Transport.*RaftNode.serve/],
    [
      "layerTest, Storage",
      Layer.provide(inTest, MemoryStorage.layer),
      /ignores the Storage.*before RaftNode.layerTest/
    ],
    ["layerMemory, StateMachine", Layer.provide(memory, counter), /ignores the StateMachine.*serveStateMachine/],
    [
      "layerSimulated, StateMachine",
      Layer.provide(simulated, [counter, RaftNode.layerTest]),
      /ignores the StateMachine/
    ],
    ["serve, StateMachine", Layer.provide(inTest, counter), /ignores the StateMachine/]
  ])("%s", ([, layer, warning]) => Effect.map(warningsOf(layer), (lines) => assert.match(lines, warning)))

  it.effect("but nothing else does", () =>
    Effect.gen(function*() {
      for (const layer of [memory, inTest, Layer.provide(custom, RaftNode.layerTest)]) {
        assert.notInclude(yield* warningsOf<never, unknown>(layer), "ignores")
      }
    }))
})
