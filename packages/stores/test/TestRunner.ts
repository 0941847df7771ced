/** A single Effect Cluster runner in virtual time, with its stores on an in-memory node. */
import { RunningClock } from "@effect-raft/testing"
import { Effect, Layer } from "effect"
import { MemoryNetwork, MemoryStorage, Operator, Replicated } from "effect-raft"
import { ClusterWorkflowEngine, RunnerHealth, Runners, Sharding, ShardingConfig } from "effect/cluster"
import * as OldLevels from "../../../test/fixtures/OldLevels.ts"
import * as Stores from "../src/index.ts"

const members = [{ id: "n1", address: "n1" }]

const node = Replicated.node(Stores.services, { id: "n1", bootstrap: { members } }).pipe(
  Layer.provide(Layer.fresh(MemoryStorage.layer)),
  Layer.provide(MemoryNetwork.layerTransport),
  Layer.provideMerge(Layer.fresh(MemoryNetwork.layer()))
)

/** The runner and its stores, plus the underlying services so that a test can inspect them. */
export const layer = (options: Stores.Options = {}) =>
  ClusterWorkflowEngine.layer.pipe(
    Layer.provideMerge(Sharding.layer),
    Layer.provide([Runners.layerNoop, RunnerHealth.layerNoop]),
    Layer.provideMerge(Stores.layerStores(options)),
    Layer.provideMerge(node),
    Layer.provide(ShardingConfig.layer({ entityMessagePollInterval: 500 })),
    Layer.provideMerge(RunningClock.layer)
  )

/** The same runner at feature level 4, until `finalize`. */
export const layerUnfinalized = (options: Stores.Options = {}) =>
  Layer.provide(layer(options), Layer.orDie(OldLevels.config({ featureLevel: 4 })))

export const finalize = Effect.flatMap(Operator.connect({ members }), (operator) => operator.node("n1").finalize).pipe(
  Effect.scoped,
  Effect.provide(Layer.fresh(MemoryNetwork.layerTransport))
)
