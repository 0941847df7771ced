/** Tests that members agree on a state although a snapshot does not restore its initial value. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schema, SchemaTransformation } from "effect"
import { Locks, Raft, Replicated } from "effect-raft"

/** 0.58 is restored as 0.57, and then as 0.56. */
const Price = Schema.Int.pipe(Schema.decodeTo(
  Schema.Finite,
  SchemaTransformation.transform({ decode: (cents) => cents / 100, encode: (price) => Math.floor(100 * price) })
))

class Prices extends Replicated.Service<Prices>()("test/Prices", {
  state: Schema.Struct({ price: Price, sold: Schema.Int }),
  commands: { Sell: Replicated.command({}) },
  queries: { Price: Replicated.query({ success: Schema.Finite }) }
}) {
  static readonly layer = Prices.toLayer(
    { price: 0.58, sold: 0 },
    { Sell: (state) => [{ ...state, sold: state.sold + 1 }, undefined], Price: ({ price }) => price }
  )
}

const nodes = {
  alone: Prices.layer,
  first: (options: Raft.Options) => Replicated.node([Prices.layer, Locks.layer], options),
  second: (options: Raft.Options) => Replicated.node([Locks.layer, Prices.layer], options)
}

it.effect.each(["alone", "first", "second"] as const)(
  "a restored member has the state of the others: %s",
  (position) => {
    const layer = (options: Raft.Options): ReturnType<Replicated.NodeLayer<Prices>> =>
      Layer.provide(nodes[position](options), Logger.layer([]))
    return TestCluster.scenario(layer, (cluster) =>
      Effect.gen(function*() {
        const price = (id: string) => cluster.node(id).run(Prices.use(({ Price }) => Price()))
        yield* Effect.sleep("3 seconds")
        // The first snapshot omits a second service, because no command has changed its state.
        for (const id of ["n3", "n2"]) {
          yield* cluster.node(id).run(Raft.Raft.use((raft) => raft.snapshot))
          yield* cluster.node(id).stop
          yield* cluster.start(id)
          yield* Effect.sleep("3 seconds")
          assert.deepStrictEqual(yield* Effect.forEach(["n1", "n2", "n3"], price), [0.56, 0.56, 0.56])
          yield* cluster.node(id).run(Prices.use(({ Sell }) => Sell()))
        }
      }), { config: { electionTimeout: 500, heartbeatInterval: 75 } })
  }
)
