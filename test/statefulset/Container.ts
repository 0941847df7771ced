/** The process in a pod: `RaftNode.layer`, configured by environment variables, with a readiness probe. */
import { RaftNode } from "@effect-raft/node"
import { ConfigProvider, Effect, Layer, Logger, Option, Queue, Schema } from "effect"
import { MemoryStorage, Raft, Replicated } from "effect-raft"
import type { Named } from "effect-raft/MemberList"
import { Storage } from "effect-raft/Storage"
import { Transport } from "effect-raft/Transport"
import { existsSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Logs from "../fixtures/Logs.ts"

export class Book extends Replicated.Service<Book>()("Book", {
  state: Schema.String,
  commands: { Add: Replicated.command({ payload: { value: Schema.Int } }) },
  queries: { All: Replicated.query({ success: Schema.String }) }
}) {
  static readonly layer = Book.toLayer("", {
    Add: (all, { value }) => [`${all},${value}`, undefined],
    All: (all) => all
  })
}

export interface Volume {
  readonly disk: MemoryStorage.MemoryDisk
  /** It holds only the identity file. */
  readonly directory: string
  /** The seeded end of the node's ID. */
  readonly suffix: string
  /** In milliseconds. */
  readonly latency: number
  /** Whether a pod has been ready since this volume was mounted. */
  hasServed: boolean
}

export type Request = Effect.Effect<void, never, Book>

export interface Container {
  readonly name: string
  /** Empty for a node that waits for an operator to add it. */
  readonly peers: ReadonlyArray<Named>
  readonly volume: Volume
  readonly transport: Transport["Service"]
  /** Requests run inside the process, so that they end with it. */
  readonly requests: Queue.Queue<Request>
  readonly log: Array<string>
  /** Set when the application starts. */
  raft?: Raft.Raft["Service"]
  isReady: boolean
}

/** Seeds the node's ID. The node still decides by itself whether to create a cluster. */
const storeIdentity = ({ name, volume }: Container) => {
  const path = join(volume.directory, "raft")
  if (existsSync(path)) return
  mkdirSync(path, { recursive: true })
  writeFileSync(join(path, "identity.json"), JSON.stringify({ id: `${name}-${volume.suffix}` }))
}

const nodeOf = ({ name, peers, transport, volume: { directory, disk, latency } }: Container) => {
  const list = peers.map(({ address, id }) => `${id}=${address}`).join()
  const env = {
    RAFT_ID: name,
    RAFT_HEARTBEAT_INTERVAL: "250",
    RAFT_SNAPSHOT_ENTRIES: "30",
    ...list !== "" && { RAFT_PEERS: list, RAFT_AUTO_MEMBERSHIP: "true" }
  }
  const storage = MemoryStorage.make(disk, { latency: Effect.sleep(latency) })
  return RaftNode.layer([Book.layer], {
    directory,
    exitOnFatal: false,
    transport: Layer.succeed(Transport, transport),
    // `isVolatile` keeps the node from writing files. The disk still outlives the process.
    storage: Layer.effect(Storage, Effect.map(storage, (made) => ({ ...made, isVolatile: true })))
  }).pipe(Layer.provide(ConfigProvider.layer(ConfigProvider.fromEnv({ env }))))
}

const serve = Effect.fnUntraced(function*(container: Container) {
  container.raft = yield* Raft.Raft
  yield* Queue.take(container.requests).pipe(
    Effect.flatMap((request) => Effect.forkChild(request)),
    Effect.forever,
    Effect.forkChild
  )
  while (true) {
    container.isReady = Option.isSome(yield* Effect.timeoutOption(Raft.ready, 1000))
    container.volume.hasServed ||= container.isReady
    yield* Effect.sleep(container.isReady ? 5000 : 1000)
  }
})

export const run = (container: Container) => {
  const recorder = Logs.logger(container.log)
  return Effect.gen(function*() {
    if (container.peers.length > 0) storeIdentity(container)
    return yield* Effect.provide(serve(container), nodeOf(container))
  }).pipe(Effect.provide(Logger.layer([recorder], { mergeWithExisting: true })))
}
