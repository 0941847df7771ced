/** Tests that a leader's snapshot is withheld until its state is confirmed, and no longer. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Option, Schema } from "effect"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import * as StateMachine from "effect-raft/StateMachine"

class Sum extends Replicated.Service<Sum>()("test/Sum", {
  state: Schema.Int,
  commands: { Add: Replicated.command({}) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {}

it.effect.each([false, true])("an alarm of a settled dispute withholds no snapshot (restart: %s)", (restarts) => {
  let isFixed = false
  const layer = (options: Raft.Options) => {
    const step = options.id === "n2" && !isFixed ? 2 : 1
    const node = Sum.toLayer(0, { Add: (sum) => [sum + step, undefined], Total: (sum) => sum })
    return Layer.provide(node(options), Logger.layer([]))
  }
  return TestCluster.scenario(layer, (cluster) =>
    Effect.gen(function*() {
      const [n1, n2] = [cluster.node("n1"), cluster.node("n2")]
      const add = Effect.delay(n1.run(Sum.use(({ Add }) => Add())), 1500)
      yield* Effect.delay(add, 3000)
      yield* Effect.delay(n2.stop, 3000)
      isFixed = true
      yield* cluster.start("n2")
      yield* add

      // The leader continues with the witness, so no majority reports a state hash.
      yield* Effect.delay(n2.stop, 15_000)
      yield* Effect.replicateEffect(add, 12)
      yield* n1.run(Raft.Raft.use((raft) => raft.snapshot))
      if (restarts) yield* Effect.andThen(n1.stop, cluster.start("n1"))
      const { alarms } = yield* n1.run(Raft.Raft.use((raft) => raft.status))
      assert.deepStrictEqual(alarms.map(({ about }) => about), ["n1, n2"])

      yield* cluster.start("n2")
      assert.strictEqual(yield* Effect.delay(n2.run(Sum.use(({ Total }) => Total())), 10_000), 14)
      for (const node of [n1, n2]) yield* node.run(Raft.clearAlarms())
    }), {
    config: { electionTimeout: 500, heartbeatInterval: 75, entriesKept: 1 },
    members: { n1: { priority: 2 }, n3: { isWitness: true } }
  })
})

it.effect.each([1, 2])("a snapshot waits for a comparison, and only briefly for a tie (the leader adds %i)", (step) => {
  const layer = (options: Raft.Options) => {
    const Add = (sum: number) => [sum + (options.id === "n1" ? step : 1), undefined] as const
    return Sum.toLayer(0, { Add, Total: (sum) => sum })(options)
  }
  const totals: Array<number | null> = []
  const scenario = TestCluster.scenario(layer, (cluster) =>
    Effect.gen(function*() {
      const n1 = cluster.node("n1")
      yield* Effect.delay(cluster.node("n3").stop, 3000)
      yield* Effect.replicateEffect(n1.run(Sum.use(({ Add }) => Add())), 5)
      yield* n1.run(Raft.Raft.use((raft) => raft.snapshot))
      yield* cluster.start("n3")
      for (const [id, delay] of [["n2", 1000], ["n3", 0], ["n3", 5000]] as const) {
        yield* Effect.sleep(delay)
        const total = cluster.node(id).run(Sum.use(({ Total }) => Total()))
        totals.push(Option.getOrNull(yield* Effect.option(Effect.timeout(total, 200))))
      }
    }), { config: { electionTimeout: 500, heartbeatInterval: 75, entriesKept: 1 }, members: { n1: { priority: 2 } } })
  // A scenario fails if it ends with a divergence alarm.
  return Effect.map(
    Effect.exit(Effect.provide(scenario, Logger.layer([]))),
    ({ _tag }) =>
      assert.deepStrictEqual([_tag, ...totals], step === 1 ? ["Success", 5, 5, 5] : ["Failure", 5, null, 10])
  )
})

it.effect("newer snapshots do not prolong the wait for a member that reports no hash", () => {
  const layer = (options: Raft.Options) => {
    const state = Uint8Array.of(1)
    const machine = StateMachine.make({
      apply: () => undefined,
      read: () => undefined,
      snapshot: () => state,
      restore: () => {},
      keep: () => options.id === "n2" ? undefined : { form: "byte", bytes: () => [state] }
    })
    return Layer.provide(Raft.layer(options), Layer.succeed(StateMachine.StateMachine, machine))
  }
  return TestCluster.scenario(layer, (cluster) =>
    Effect.gen(function*() {
      const write = cluster.node("n1").run(Raft.Raft.use((raft) => raft.propose(Uint8Array.of(1))))
      yield* Effect.delay(cluster.node("n3").stop, 3000)
      yield* Effect.replicateEffect(write, 20)
      yield* cluster.start("n3")
      yield* Effect.replicateEffect(Effect.delay(write, 100), 100)
      const { applied } = yield* cluster.node("n3").run(Raft.Raft.use((raft) => raft.status))
      assert.isAbove(applied, 100)
    }), {
    config: { electionTimeout: 500, heartbeatInterval: 75, entriesKept: 4, snapshotEntries: 8 },
    members: { n1: { priority: 2 } }
  })
})
