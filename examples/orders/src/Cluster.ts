/** The stores and runners of Effect Cluster, on localhost. */
import { RaftNode } from "@effect-raft/node"
import * as Stores from "@effect-raft/stores"
import { TcpTransport } from "@effect-raft/transport"
import * as NodeClusterSocket from "@effect/platform-node/NodeClusterSocket"
import { Config, Effect, Layer, Option } from "effect"
import * as Environment from "effect-raft/Environment"
import { ClusterWorkflowEngine, RunnerAddress } from "effect/cluster"

/** Process n uses `basePort + n` for Raft, and `basePort + 10 + n` for its runner. */
const basePort = Effect.runSync(Config.withDefault(Environment.setting("ORDERS_PORT", Environment.port), 7700))
const members = [1, 2, 3].map((number) => ({ id: `n${number}`, address: `127.0.0.1:${basePort + number}` }))

/** The shards of an unresponsive runner are reassigned after this time. */
const lockExpiration = "12 seconds"

const runnerAt = (number: number) => ({
  shardLockExpiration: lockExpiration,
  shardLockRefreshInterval: "3 seconds",
  runnerAddress: Option.some(RunnerAddress.make("127.0.0.1", basePort + 10 + number))
} as const)

/**
 * A cluster member that also runs workflows. The process exits on a fatal error such as a full disk, so run it under a
 * supervisor that restarts it.
 */
export const layerRunner = (number: number, directory: string) => {
  const node = RaftNode.serve(Stores.services).pipe(
    Layer.provide([RaftNode.layerFiles, RaftNode.layerTcp()]),
    Layer.provide(RaftNode.layerSettings({ directory, id: `n${number}`, members }))
  )
  const stores = Layer.provideMerge(Stores.layerStores({ lockExpiration }), node)
  return ClusterWorkflowEngine.layer.pipe(
    Layer.provideMerge(NodeClusterSocket.layer({ storage: "byo", shardingConfig: runnerAt(number) })),
    Layer.provideMerge(stores)
  )
}

/** A remote client that starts workflows. It has no disk and does not run them. */
export const layerCaller = ClusterWorkflowEngine.layer.pipe(
  Layer.provideMerge(NodeClusterSocket.layer({ storage: "byo", clientOnly: true, shardingConfig: runnerAt(0) })),
  Layer.provideMerge(
    Stores.layerClient({ members, lockExpiration }).pipe(Layer.provide(TcpTransport.layerClientConfig))
  )
)
