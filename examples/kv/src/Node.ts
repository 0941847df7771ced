/**
 * Starts a node of the store, and answers HTTP requests for it.
 *
 * The caller provides the storage and the transport: files and TCP in production, memory in a test.
 */
import type { Address } from "@effect-raft/transport/Address"
import { Context, Effect, Layer } from "effect"
import * as Raft from "effect-raft/Raft"
import * as RaftConfig from "effect-raft/RaftConfig"
import * as Api from "./Api.ts"
import * as Guard from "./Guard.ts"
import * as Keys from "./Keys.ts"
import { Kv } from "./Kv.ts"
import * as Listener from "./Listener.ts"
import * as Peers from "./Peers.ts"
import * as Recorder from "./Recorder.ts"
import { WriteTimes } from "./WriteTimes.ts"

export interface Member {
  readonly id: string
  /** The address at which other nodes find it. */
  readonly address: string
}

export interface Options {
  readonly id: string
  /** The name of the cluster. Nodes of clusters with other names are refused. */
  readonly cluster: string
  /** The nodes that found the cluster, the same list on each. Undefined for a node that waits to be added. */
  readonly founders: ReadonlyArray<Member> | undefined
  /** The address on which the node listens for clients. Port 0 takes any free port. */
  readonly http: Address
  /** The address at which clients find the node, if it is not `http`. */
  readonly announced?: Address | undefined
  /** Names that web pages of this store may have besides its addresses. */
  readonly allowedHosts?: ReadonlyArray<string>
}

/** The largest command is a compare-and-swap whose two values are escaped. */
const largest = Keys.maxCasBytes + 64 * 1024

/** The limits from the environment, as every node reads them. */
const limits = Layer.effect(
  RaftConfig.RaftConfig,
  Effect.map(
    RaftConfig.RaftConfig,
    (given) => ({ ...given, maxCommandBytes: Math.max(largest, given.maxCommandBytes) })
  )
).pipe(Layer.provide(RaftConfig.layerConfig))

/**
 * Starts a node that runs until the scope closes. Returns its HTTP address, and an effect that waits until it stops
 * itself.
 */
export const start = Effect.fnUntraced(function*(options: Options) {
  const { allowedHosts = [], announced, cluster, founders, http, id } = options
  // Takes the address before it opens the storage, so a node that cannot serve writes nothing.
  const listener = yield* Listener.listen(http)
  const isElsewhere = announced !== undefined && (announced.host !== http.host || announced.port !== http.port)
  const found = isElsewhere ? Listener.print(announced) : listener.address
  const layer = Kv.layer({
    id,
    cluster,
    bootstrap: founders === undefined ? undefined : { members: founders },
    attributes: Peers.attributes(found)
  })
  const services = yield* Layer.build(Layer.provide(layer, limits))
  const raft = Context.get(services, Raft.Raft)
  const peers = Peers.make({ id, http: found }, raft)
  const writeTimes = new WriteTimes()
  const recorder = yield* Effect.annotateLogs(Recorder.make(raft, writeTimes), { cluster, node: id })
  const guard = Guard.make(found, allowedHosts)
  yield* listener.serve(Api.make({ kv: Context.get(services, Kv), raft, peers, recorder, writeTimes, guard }))
  return { http: listener.address, stopped: raft.stopped }
})
