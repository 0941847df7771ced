/**
 * Starts a node of the store and serves its HTTP API.
 *
 * The caller provides the storage and the transport: files and TCP in production, memory in tests.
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
import { WriteLatency } from "./WriteLatency.ts"

export interface Member {
  readonly id: string
  /** The address at which other nodes reach this member. */
  readonly address: string
}

export interface Options {
  readonly id: string
  /** The cluster name. Nodes with a different cluster name are rejected. */
  readonly cluster: string
  /** The initial members, identical on every node. Undefined for a node that waits to be added. */
  readonly initialMembers: ReadonlyArray<Member> | undefined
  /** The HTTP listen address. Port 0 selects any free port. */
  readonly http: Address
  /** The address advertised to clients, if it differs from `http`. */
  readonly announced?: Address | undefined
  /** Additional host names from which browsers may use the store. */
  readonly allowedHosts?: ReadonlyArray<string>
}

/** The largest command is a compare-and-swap with two fully escaped values. */
const largest = Keys.maxCasBytes + 64 * 1024

/** The limits from the environment, with `maxCommandBytes` raised to fit the largest command. */
const limits = Layer.effect(
  RaftConfig.RaftConfig,
  Effect.map(
    RaftConfig.RaftConfig,
    (given) => ({ ...given, maxCommandBytes: Math.max(largest, given.maxCommandBytes) })
  )
).pipe(Layer.provide(RaftConfig.layerConfig))

/**
 * Starts a node that runs until the scope closes. Returns its HTTP address, and an effect that waits for a fatal error.
 */
export const start = Effect.fnUntraced(function*(options: Options) {
  const { allowedHosts = [], announced, cluster, initialMembers, http, id } = options
  // Binds the address before opening the storage, so a node that cannot serve writes nothing.
  const listener = yield* Listener.listen(http)
  const isElsewhere = announced !== undefined && (announced.host !== http.host || announced.port !== http.port)
  const advertised = isElsewhere ? Listener.print(announced) : listener.address
  const layer = Kv.layer({
    id,
    cluster,
    bootstrap: initialMembers === undefined ? undefined : { members: initialMembers },
    attributes: Peers.attributes(advertised)
  })
  const services = yield* Layer.build(Layer.provide(layer, limits))
  const raft = Context.get(services, Raft.Raft)
  const peers = Peers.make({ id, http: advertised }, raft)
  const writeLatency = new WriteLatency()
  const recorder = yield* Effect.annotateLogs(Recorder.make(raft, writeLatency), { cluster, node: id })
  const guard = Guard.make(advertised, allowedHosts)
  yield* listener.serve(Api.make({ kv: Context.get(services, Kv), raft, peers, recorder, writeLatency, guard }))
  return { http: listener.address, stopped: raft.stopped }
})
