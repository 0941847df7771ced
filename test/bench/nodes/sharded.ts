/** The layers of Effect Cluster runners and clients, on either the Raft stores or PostgreSQL. */
import * as Stores from "@effect-raft/stores"
import { TcpTransport } from "@effect-raft/transport"
import * as NodeClusterSocket from "@effect/platform-node/NodeClusterSocket"
import { PgClient } from "@effect/sql-pg"
import { Layer, Option, Redacted } from "effect"
import { ClusterWorkflowEngine, RunnerAddress, type Sharding } from "effect/cluster"
import type { WorkflowEngine } from "effect/workflow"
import * as Member from "./member.ts"

/** The lock expiration that the guide recommends. All other settings are defaults. */
const lockExpiration = "12 seconds"

type Sharded = Layer.Layer<Sharding.Sharding | WorkflowEngine.WorkflowEngine, unknown>

const configOf = (port: number) => ({
  runnerAddress: Option.some(RunnerAddress.make("127.0.0.1", port)),
  shardLockExpiration: lockExpiration,
  shardLockRefreshInterval: "3 seconds"
} as const)

const withPostgres = (url: string, port: number, clientOnly: boolean): Sharded =>
  ClusterWorkflowEngine.layer.pipe(
    Layer.provideMerge(NodeClusterSocket.layer({ clientOnly, shardingConfig: configOf(port) })),
    Layer.provide(PgClient.layer({ url: Redacted.make(url) }))
  )

/**
 * A runner that listens on `port`. Without a database `url`, it is also a member of the Raft cluster for the stores.
 */
export const layerRunner = (node: Member.NodeArguments, port: number, url: string | undefined): Sharded => {
  if (url !== undefined) return withPostgres(url, port, false)
  return ClusterWorkflowEngine.layer.pipe(
    Layer.provideMerge(NodeClusterSocket.layer({ storage: "byo", shardingConfig: configOf(port) })),
    Layer.provide(Stores.layerStores({ lockExpiration })),
    Layer.provide(Member.layer(node, Stores.services))
  )
}

/** A client that runs no entities. */
export const layerCaller = (ports: ReadonlyArray<number>, url: string | undefined): Sharded => {
  if (url !== undefined) return withPostgres(url, 0, true)
  const { members } = Member.addresses({ id: "", ports })
  return ClusterWorkflowEngine.layer.pipe(
    Layer.provideMerge(NodeClusterSocket.layer({ storage: "byo", clientOnly: true, shardingConfig: configOf(0) })),
    Layer.provide(Stores.layerClient({ members, cluster: Member.cluster, lockExpiration })),
    Layer.provide(TcpTransport.layerClient())
  )
}
