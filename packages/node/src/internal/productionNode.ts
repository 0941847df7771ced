/**
 * A node with a data directory, on whichever storage and transport. `RaftNode.serve` and `RaftNode.layer` both start
 * it.
 */
import { RaftConfig } from "effect-raft/RaftConfig"
import { Storage } from "effect-raft/Storage"
import type { Transport } from "effect-raft/Transport"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as AutoMembership from "./autoMembership/autoMembership.ts"
import * as DataDirectory from "./dataDirectory.ts"
import type { Host } from "./hosts.ts"
import type * as Settings from "./settings.ts"
import * as SoleMember from "./soleMember.ts"
import * as Startup from "./startup.ts"
import * as VolumeIdentity from "./volumeIdentity.ts"

export const layer = <A, E, R>(
  host: Host<A, E, R>,
  { address, autoMembership, config, directory, node, peers }: Settings.Complete,
  given: Storage["Service"],
  transport: Context.Context<Transport>
) =>
  Layer.unwrap(Effect.gen(function*() {
    const { database, log, storage } = yield* DataDirectory.layoutOf(directory, given)
    const withTransport = Effect.provideContext(transport)
    const identity = peers && (yield* withTransport(VolumeIdentity.of(log, node, peers)))
    return Startup.layer(host, {
      node: { ...node, ...identity },
      deployment: {
        database,
        peers: peers && {
          addressesOf: VolumeIdentity.addressesIn(peers),
          rediscover: identity?.rediscover,
          acceptsHostCertificates: autoMembership
        },
        address: address ?? "its transport's address",
        directory: log.isVolatile ? "memory" : log.directory
      },
      join: peers && autoMembership
        ? withTransport(AutoMembership.start({ ...config, cluster: node.cluster, peers }))
        : undefined,
      onReady: address === undefined || autoMembership ? undefined : SoleMember.moveTo(address),
      layers: Layer.mergeAll(
        Layer.succeedContext(transport),
        Layer.succeed(Storage, storage),
        Layer.succeed(RaftConfig, config)
      )
    })
  }))
