/**
 * Runs a node. Maelstrom's `init` message provides its ID and the initial members, whose IDs are also their addresses.
 *
 * With a data directory, the node keeps its data across restarts. Without one it runs in memory, and must not restart
 * under the same ID.
 */
import * as FileStorage from "@effect-raft/storage/FileStorage"
import { Cause, Context, Deferred, Effect, Layer, Option, Schema } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import * as RaftConfig from "effect-raft/RaftConfig"
import { join } from "node:path"
import * as ErrorReply from "./ErrorReply.ts"
import * as Json from "./Json.ts"
import { Kv } from "./Kv.ts"
import * as MaelstromTransport from "./MaelstromTransport.ts"
import type { Message } from "./Message.ts"
import { Network } from "./Network.ts"
import * as Server from "./Server.ts"

export interface Options {
  /** The parent of the nodes' data directories; undefined for in-memory storage. */
  readonly directory: string | undefined
  /** Whether to log every state change, in addition to warnings. */
  readonly isVerbose: boolean
}

/**
 * Maelstrom's clients time out after one second, unless its network latency is raised. A command has up to three
 * strings of `Json.maxLength` characters, at up to three bytes each. Messages are kept small, because Maelstrom routes
 * them all as text.
 */
const limits = RaftConfig.layer({
  requestTimeout: 1000,
  maxCommandBytes: 10 * Json.maxLength,
  maxMessageBytes: 64 * 1024
})

const Init = Schema.Struct({
  node_id: Schema.NonEmptyString,
  node_ids: Schema.Array(Schema.NonEmptyString)
}).check(
  Schema.makeFilter(({ node_id, node_ids }) => node_ids.includes(node_id) && new Set(node_ids).size === node_ids.length)
)

const decodeInit = Schema.decodeUnknownOption(Init)

/** The node IDs, and the `init` request that contained them. */
interface Initialization {
  readonly init: typeof Init.Type
  readonly request: Message
}

/** Waits for `init`. A second `init` is rejected. */
const awaitInit = Effect.fnUntraced(function*(network: Network["Service"]) {
  const initialized = Deferred.makeUnsafe<Initialization>()
  yield* network.listen("init", (request) => {
    const init = Option.getOrUndefined(decodeInit(request.body))
    if (init === undefined) {
      network.reply(request, ErrorReply.make("malformedRequest", "init must have a node_id that is among its node_ids"))
    } else if (Deferred.isDoneUnsafe(initialized)) {
      network.reply(request, ErrorReply.make("abort", "this node is already initialized"))
    } else {
      network.claim(init.node_id)
      Deferred.doneUnsafe(initialized, Effect.succeed({ init, request }))
    }
  })
  return yield* Deferred.await(initialized)
})

/** The name of a node's data directory. */
const folderOf = (id: string) => `node-${encodeURIComponent(id)}`

const layerOf = ({ node_id: id, node_ids }: Initialization["init"], { directory }: Options) => {
  const members = node_ids.map((each) => ({ id: each, address: each }))
  const storage = directory === undefined
    ? MemoryStorage.layer
    : FileStorage.layer({ directory: join(directory, folderOf(id)) })
  return Kv.layer({ id, cluster: "maelstrom", bootstrap: { members } }).pipe(
    Layer.provide([storage, MaelstromTransport.layer, Layer.orDie(limits)])
  )
}

/** Runs a node until a fatal error, and fails with that error. */
export const run = Effect.fnUntraced(function*(options: Options) {
  const network = yield* Network
  const { init, request } = yield* awaitInit(network)
  const services = yield* Layer.build(layerOf(init, options)).pipe(
    Effect.tapCause((cause) => Effect.sync(() => network.reply(request, ErrorReply.make("crash", Cause.pretty(cause)))))
  )
  const kv = Context.get(services, Kv)
  yield* Server.serve({ network, kv })
  network.reply(request, { type: "init_ok" })
  return yield* Effect.flatMap(Context.get(services, Raft.Raft).stopped, Effect.fail)
})
