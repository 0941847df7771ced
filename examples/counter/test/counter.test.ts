/** Runs the node in memory and in virtual time: alone, and in a simulated cluster. */
import { RaftNode } from "@effect-raft/node"
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Counter } from "../src/Counter.ts"
import * as CounterNode from "../src/CounterNode.ts"

const add = (amount: number) => Counter.use((counter) => counter.Add({ amount }))

it.effect("returns the total after each command", () =>
  Effect.gen(function*() {
    assert.deepStrictEqual([yield* add(2), yield* add(3)], [2, 5])
  }).pipe(Effect.provide(Layer.provide(CounterNode.layer, RaftNode.layerTest))))

it.effect("keeps its total when the leader crashes", () =>
  TestCluster.scenario(CounterNode.layer, (cluster) =>
    Effect.gen(function*() {
      yield* cluster.leader.run(add(2))
      const crashed = yield* cluster.leader.kill
      yield* cluster.leader.run(add(3))

      yield* cluster.start(crashed)
      assert.strictEqual(yield* cluster.node(crashed).run(Counter.use((counter) => counter.Total())), 5)
    })))
