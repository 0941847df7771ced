/**
 * Where a running cluster is, and the secret or certificate for it: from flags, or from the environment of a node.
 */
import * as Address from "@effect-raft/transport/Address"
import * as TcpTransport from "@effect-raft/transport/TcpTransport"
import type { LogPosition } from "effect-raft/engine"
import * as Environment from "effect-raft/Environment"
import * as MemberList from "effect-raft/MemberList"
import * as Operator from "effect-raft/Operator"
import type { RaftStatus } from "effect-raft/Raft"
import type { Unreachable } from "effect-raft/RaftError"
import type { Contact, Transport, TransportError } from "effect-raft/Transport"
import * as Flag from "effect/cli/Flag"
import * as Config from "effect/Config"
import * as ConfigProvider from "effect/ConfigProvider"
import * as Console from "effect/Console"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as References from "effect/References"
import * as Result from "effect/Result"
import { hostname, userInfo } from "node:os"
import * as Paths from "../flags/paths.ts"
import { Failure } from "../terminal/failure.ts"
import * as EnvFile from "./envFile.ts"

/** The flags of every command for a running cluster. */
export const flags = {
  nodes: Flag.String("nodes").pipe(
    Flag.withMetavar("ID=HOST:PORT,…"),
    Flag.withDescription(
      "Some nodes of the cluster, or HOST:PORT of one. The default is RAFT_members, or else the node of RAFT_TCP_listen"
    ),
    Flag.optional
  ),
  cluster: Flag.String("cluster").pipe(
    Flag.withMetavar("NAME"),
    Flag.withDescription("The name of the cluster. The default is RAFT_cluster, or else raft"),
    Flag.optional
  ),
  // Node takes --env-file for itself, wherever it stands.
  settings: Paths.flag("settings").pipe(
    Flag.withMetavar("FILE"),
    Flag.withDescription("A file with the environment of a node: RAFT_members, RAFT_TCP_secret and so on"),
    Flag.optional
  )
}

export interface Flags {
  readonly nodes: Option.Option<string>
  readonly cluster: Option.Option<string>
  readonly settings: Option.Option<string>
}

export interface Cluster {
  readonly name: string
  /** The nodes that were named, by their ids, or by their addresses if those are not known. */
  readonly named: ReadonlyArray<string>
  readonly operator: Operator.Connected
  /** The line to the nodes, for clients of services. */
  readonly transport: Context.Context<Transport>
  /** Why the node does not answer at this address, as far as this machine can tell. Undefined if it answers. */
  readonly whySilent: (id: LogPosition.NodeId, address: string) => Effect.Effect<Unreachable | undefined>
}

/** The network through which commands reach the nodes. Tests have their own. */
export const Network = Context.Reference<Layer.Layer<Transport, Error>>("@effect-raft/cli/Network", {
  defaultValue: () => TcpTransport.layerClientConfig
})

const contactsIn = (text: string): Result.Result<ReadonlyArray<Contact>, string> => {
  const contacts: Result.Result<ReadonlyArray<Contact>, string> = text.includes("=")
    ? MemberList.parse(text)
    : Result.succeed(text.split(",").map((address) => ({ address: address.trim() })))
  return Result.flatMap(contacts, (contacts) => {
    const fault = contacts.map(({ address }) => Address.faultOfMember(address)).find((fault) => fault !== undefined)
    return fault === undefined ? Result.succeed(contacts) : Result.fail(fault)
  })
}

const refuse = (sentence: string): Failure => new Failure({ code: 2, sentence })

const sentenceOf = (error: string | Error | Config.ConfigError): string => {
  if (typeof error === "string") return error
  return error instanceof Config.ConfigError ? error.cause.message : error.message
}

const unnamed = "No cluster is named. Give --nodes HOST:PORT, or set RAFT_members as the nodes have it"

const setting = (name: string) => Config.withDefault(Environment.setting(name, Environment.text), undefined)

/** Where a node with this `listen` can be reached on its own machine. */
export const ownAddress = (listen: string): string => {
  const place = Address.locate(listen)
  if (place === undefined || "path" in place || !Address.isWildcard(place)) return listen
  return place.host.includes(":") ? `[::1]:${place.port}` : `127.0.0.1:${place.port}`
}

/** A node that was added later names no members. It is asked itself. */
const nodesIn = Effect.gen(function*() {
  const members = yield* setting("RAFT_members")
  const listen = yield* setting("RAFT_TCP_listen")
  return members ?? (listen === undefined ? undefined : ownAddress(listen))
})

/** How long a node may take to answer at a new address, in milliseconds. */
const patience = 2000

/** Asks the node at an address through a connection of its own: the cluster may still reach it at an earlier one. */
export const askAt = (
  { name, transport }: Pick<Cluster, "name" | "transport">,
  id: LogPosition.NodeId,
  address: string
): Effect.Effect<RaftStatus, Unreachable | TransportError> =>
  Operator.connect({ members: [{ id, address }], cluster: name, patience }).pipe(
    Effect.flatMap((operator) => operator.node(id).status),
    Effect.scoped,
    Effect.provide(transport)
  )

/** Who runs this command, for the log and the history of leaders. A container may have no name for its user. */
const ownName = (): string => {
  try {
    return `${userInfo().username}@${hostname()}`
  } catch {
    return `somebody@${hostname()}`
  }
}

const connect = Effect.fnUntraced(function*(flags: Flags, requestTimeout: number) {
  yield* Environment.check(["RAFT"], ["members", "cluster"], true)
  const nodes = Option.getOrUndefined(flags.nodes) ?? (yield* nodesIn)
  const name = Option.getOrUndefined(flags.cluster) ?? (yield* setting("RAFT_cluster")) ?? "raft"
  if (nodes === undefined) return yield* refuse(unnamed)
  const members = yield* Effect.fromResult(contactsIn(nodes))
  const operator = yield* Operator.connect({ members, cluster: name, name: ownName(), requestTimeout })
  const transport = yield* Effect.context<Transport>()
  return {
    name,
    named: members.map(({ address, id }) => id ?? address),
    operator,
    transport,
    whySilent: (id: LogPosition.NodeId, address: string) =>
      Effect.match(askAt({ name, transport }, id, address), {
        onSuccess: () => undefined,
        onFailure: (error) => error._tag === "Unreachable" ? error : undefined
      })
  }
})

/** The file's settings count before those of the process. */
const withFile = (path: string) =>
  ConfigProvider.layerAdd(
    Effect.gen(function*() {
      const text = yield* Effect.mapError(
        FileSystem.FileSystem.use((files) => files.readFileString(path)),
        ({ reason }) =>
          refuse(`${path} cannot be read: ${reason._tag === "NotFound" ? "it does not exist" : reason.message}`)
      )
      const doubt = EnvFile.doubtOf(text)
      if (doubt !== undefined) yield* Console.error(`${path}: ${doubt}`)
      return ConfigProvider.fromDotEnvContents(EnvFile.keepHashes(text), { preserveEmptyStrings: true })
    }),
    { asPrimary: true }
  )

/** For work that takes as long as it takes. No timer can be set for a longer time, in milliseconds. */
export const unlimited = 2 ** 31 - 1

/**
 * Connects to the cluster for as long as `use` runs. The outcome of a change is unknown after `requestTimeout`
 * milliseconds; `Change` then asks for it again.
 */
export const using = <A, E, R>(
  flags: Flags,
  use: (cluster: Cluster) => Effect.Effect<A, E, R>,
  requestTimeout = 10_000
) =>
  Effect.gen(function*() {
    const services = yield* Layer.build(yield* Network)
    return yield* Effect.provide(connect(flags, requestTimeout), services)
  }).pipe(
    Effect.provide(Option.match(flags.settings, { onNone: () => Layer.empty, onSome: withFile })),
    Effect.mapError((error) => error instanceof Failure ? error : refuse(sentenceOf(error))),
    Effect.flatMap(use),
    Effect.scoped,
    // The commands say themselves which nodes do not answer, and why.
    Effect.provideService(References.MinimumLogLevel, "None")
  )
