/** Tests scenarios whose node layer waits for a quorum, as `RaftNode.layerSimulated` does. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Layer, Schema } from "effect"
import { Raft, Replicated } from "effect-raft"

class Counter extends Replicated.Service<Counter>()("test/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: {}
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total) => [total + 1, total + 1] })
}

type Cluster = TestCluster.ScenarioCluster<Counter>

const ids = ["n1", "n2", "n3"]
const add = Counter.use((counter) => counter.Add())
const killAll = (cluster: Cluster) => Effect.forEach(ids, (id) => cluster.node(id).kill)

/** Runs a scenario after one command. `onRestart` runs in the layer of each restarted node, once the node is ready. */
const scenario = <A, E>(
  program: (cluster: Cluster) => Effect.Effect<A, E>,
  onRestart: (id: string) => Effect.Effect<unknown, string> = () => Effect.void,
  options: TestCluster.ScenarioOptions = {}
) => {
  let hasStarted = false
  const layer = (node: Raft.Options) =>
    Layer.provideMerge(
      Layer.effectDiscard(Effect.andThen(Raft.ready, hasStarted ? onRestart(node.id) : Effect.void)),
      Counter.layer(node)
    )
  return TestCluster.scenario(layer, (cluster) =>
    Effect.gen(function*() {
      yield* cluster.leader.run(add)
      hasStarted = true
      return yield* program(cluster)
    }), options)
}

describe("nodes that wait for a quorum", () => {
  for (const end of ["stop", "kill"] as const) {
    it.effect.each(["n1 n2 n3", "n3 n1 n2", "n2 n3"])(
      `start in turn within a minute after each ${end}: %s`,
      (order) =>
        scenario((cluster) =>
          Effect.gen(function*() {
            for (const id of ids) yield* cluster.node(id)[end]
            const before = yield* Clock.currentTimeMillis
            for (const id of order.split(" ")) yield* cluster.start(id)
            assert.isBelow((yield* Clock.currentTimeMillis) - before, 60_000)
            let total = 1
            for (const id of order.split(" ")) assert.strictEqual(yield* cluster.node(id).run(add), ++total)
          })
        )
    )
  }

  it.effect("have all started when the start that completes the quorum returns", () => {
    const started: Array<string> = []
    return scenario(
      (cluster) =>
        Effect.gen(function*() {
          for (const id of [...ids, "n4", "n5"]) yield* cluster.node(id).kill
          for (const id of ids) yield* cluster.start(id)
          assert.sameMembers(started, ids)
        }),
      (id) => Effect.map(Effect.sleep(id === "n1" ? "5 minutes" : 0), () => started.push(id)),
      { nodes: 5 }
    )
  })

  it.effect.each<[string, (cluster: Cluster) => Effect.Effect<unknown>]>([
    ["isolated", (cluster) => cluster.node("n1").isolate],
    ["partitioned", (cluster) => cluster.network.partition([["n1"]])],
    ["cut off", (cluster) => Effect.forEach(["n2", "n3"], (id) => cluster.network.cut(id, "n1"))],
    ["beside paused nodes", (cluster) => Effect.forEach(["n2", "n3"], (id) => cluster.node(id).pause)]
  ])("finish a start that began while they were %s", ([, fault]) =>
    scenario((cluster) =>
      Effect.gen(function*() {
        yield* fault(cluster)
        yield* Effect.timeout(cluster.start(yield* cluster.node("n1").kill), "1 minute")
        yield* cluster.heal
        yield* Effect.forEach(ids, cluster.resume)
        assert.strictEqual(yield* cluster.node("n1").run(add), 2)
      })
    ))

  it.effect.each(["stop", "kill"] as const)(
    "can end with %s while they wait",
    (end) =>
      scenario((cluster) =>
        Effect.gen(function*() {
          yield* killAll(cluster)
          yield* cluster.start("n1")
          yield* cluster.node("n1")[end]
          for (const id of ["n2", "n3"]) yield* cluster.start(id)
          assert.strictEqual(yield* cluster.leader.run(add), 2)
        })
      )
  )

  it.effect("may still be waiting when the scenario ends", () =>
    scenario((cluster) => Effect.andThen(killAll(cluster), cluster.start("n1"))))

  it.effect("start in turn if each needs all the others", () => {
    const ready = new Set<string>()
    const awaitAll = Effect.fnUntraced(function*(id: string) {
      ready.add(id)
      while (ready.size < ids.length) yield* Effect.sleep("10 seconds")
    })
    return scenario((cluster) =>
      Effect.gen(function*() {
        yield* killAll(cluster)
        for (const id of ids) yield* cluster.start(id)
        assert.strictEqual(yield* cluster.node("n1").run(add), 2)
      }), awaitAll)
  })
})

describe("a start without a quorum is reported", () => {
  const failureOf = (
    rest: (cluster: Cluster) => Effect.Effect<unknown, unknown>,
    problem: Effect.Effect<unknown, string> = Effect.fail("bad migration")
  ) =>
    Effect.map(
      Effect.exit(scenario(
        (cluster) => killAll(cluster).pipe(Effect.andThen(cluster.start("n1")), Effect.andThen(rest(cluster))),
        (id) => id === "n1" ? problem : Effect.void
      )),
      String
    )

  it.effect("by the start that completes the quorum, if it fails", () =>
    Effect.map(
      failureOf((cluster) => Effect.andThen(cluster.start("n2"), Effect.fail("too late"))),
      (failure) => assert.match(failure, /n1 did not start: .*bad migration/)
    ))

  it.effect("only once", () =>
    Effect.map(failureOf((cluster) => Effect.exit(cluster.start("n2"))), (exit) => assert.match(exit, /^Success/)))

  it.effect.each<[string, (cluster: Cluster) => Effect.Effect<unknown, unknown>]>([
    ["at the end", () => Effect.void],
    ["by `run`", (cluster) => Effect.andThen(cluster.node("n1").run(add), Effect.fail("too late"))],
    ["by the node's next start", (cluster) => Effect.andThen(Effect.sleep("1 minute"), cluster.start("n1"))],
    ["after a kill", (cluster) => Effect.andThen(Effect.sleep("1 minute"), cluster.node("n1").kill)]
  ])("%s, if it fails after the network heals", ([, rest]) =>
    Effect.gen(function*() {
      const exit = yield* Effect.exit(scenario((cluster) =>
        Effect.gen(function*() {
          yield* cluster.node("n1").isolate
          yield* cluster.start(yield* cluster.node("n1").kill)
          yield* cluster.heal
          yield* rest(cluster)
        }), () => Effect.fail("bad migration")))
      assert.match(String(exit), /n1 did not start: .*bad migration/)
    }))

  it.effect("if its layer stays blocked beside a quorum", () =>
    Effect.map(
      failureOf((cluster) => cluster.start("n2"), Effect.never),
      (failure) => assert.include(failure, "n1 did not start within an hour: its layer is blocked")
    ))

  it.effect("by `run`, with the nodes that it lacks", () =>
    Effect.map(
      failureOf((cluster) => cluster.node("n1").run(add)),
      (failure) => assert.include(failure, "its layer is blocked, and it cannot reach n2, n3")
    ))
})
