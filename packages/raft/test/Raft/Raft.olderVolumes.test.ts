/** Whole nodes, of which a quorum restarts on older copies of its volumes. */
import { TestCluster } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Raft } from "effect-raft"
import { isComplete } from "../../../../test/fixtures/completeRun.ts"
import { add, config, total, Volumes } from "../fixtures/CounterCluster.ts"

/** In each cluster, only n1 keeps its volume. */
const clusters = {
  "three voters": { nodes: 3, members: {} },
  "five voters": { nodes: 5, members: {} },
  "two voters and a witness": { nodes: 3, members: { n3: { isWitness: true } } },
  "voters with higher priorities": { nodes: 3, members: { n2: { priority: 3 }, n3: { priority: 2 } } }
}

const orders = ["it keeps running", "all start together", "another starts first"] as const

const run = (shape: typeof clusters[keyof typeof clusters], order: typeof orders[number], seed: number) => {
  const volumes = new Volumes()
  const restored = Array.from({ length: shape.nodes - 1 }, (_, index) => `n${index + 2}`)
  return TestCluster.scenario(volumes.node, (cluster) =>
    Effect.gen(function*() {
      yield* cluster.network.change({ delay: [1, 2] })
      yield* cluster.leader.run(add)
      yield* Effect.sleep(100)
      const restores = restored.map((id) => volumes.snapshot(id))
      yield* cluster.leader.run(Effect.replicateEffect(add, 2))
      yield* Effect.sleep(100)

      const stopped = order === "it keeps running" ? restored : [...restored, "n1"]
      for (const id of stopped) yield* cluster.node(id).kill
      yield* Effect.all(restores)
      const early = order === "another starts first" ? 1 : 0
      yield* Effect.forEach(stopped.slice(0, early), cluster.start)
      yield* Effect.sleep("5 seconds")
      yield* Effect.forEach(stopped.slice(early), cluster.start, { concurrency: "unbounded" })

      assert.strictEqual(yield* cluster.node("n2").run(total), 3, `seed ${seed}`)
      assert.isUndefined((yield* cluster.node("n1").run(Raft.Raft.use((raft) => raft.status))).stopped)
    }), { ...shape, config, seed })
}

const seeds = isComplete ? [1, 2, 3, 4, 5, 6] : [1]

describe("the only voter that has every command is elected", () => {
  for (const [name, shape] of Object.entries(clusters)) {
    for (const order of orders) {
      it.effect(`among ${name}, if ${order}`, () => Effect.forEach(seeds, (seed) => run(shape, order, seed)))
    }
  }
})
