/** In-process nodes with real HTTP servers, but in-memory storage and network. */
import { ConfigProvider, Effect, Layer, References } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import { Storage } from "effect-raft/Storage"
import * as Node from "../src/Node.ts"
import { untilHealthy } from "./Client.ts"

export interface Options {
  /** Nodes that are not initial members, and wait to be added. */
  readonly joining?: ReadonlyArray<string>
  /** In milliseconds. The default keeps the first leader in office on a busy machine. */
  readonly electionTimeout?: number
  /** Wraps each node's storage. */
  readonly storage?: (storage: Storage["Service"]) => Storage["Service"]
}

const http = { host: "127.0.0.1", port: 0 }

/** Starts the nodes on free ports. They run until the scope closes. */
export const start = Effect.fnUntraced(function*(ids: ReadonlyArray<string>, options: Options = {}) {
  const network = MemoryNetwork.make()
  const members = ids.map((id) => ({ id, address: id }))
  const { electionTimeout = 3000, joining = [], storage = (storage: Storage["Service"]) => storage } = options
  const backend = Layer.mergeAll(
    ConfigProvider.layer(ConfigProvider.fromEnvRecord({ RAFT_electionTimeout: `${electionTimeout}` })),
    Layer.effect(Storage, Effect.suspend(() => Effect.map(MemoryStorage.make(MemoryStorage.makeDisk()), storage))),
    Layer.provide(MemoryNetwork.layerTransport, Layer.succeed(MemoryNetwork.MemoryNetwork, network))
  )
  const nodes = yield* Effect.forEach(
    [...ids, ...joining],
    (id) =>
      Effect.flatMap(
        Layer.build(Layer.fresh(backend)),
        (services) =>
          Effect.map(
            Effect.provideContext(
              Node.start({ id, cluster: "kv", initialMembers: ids.includes(id) ? members : undefined, http }),
              services
            ),
            (node) => ({ id, ...node })
          )
      )
  )
  return { network, nodes }
}, Effect.provideService(References.MinimumLogLevel, "None"))

/** Starts a single node and waits until it is the leader. */
export const startOne = Effect.fnUntraced(function*(options: Options = {}) {
  const { nodes: [node] } = yield* start(["n1"], options)
  if (node === undefined) return yield* Effect.die("no node was started")
  yield* untilHealthy(node.http)
  return node
})
