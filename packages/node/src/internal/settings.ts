/** Combines the options of a production node with the environment, and rejects unsafe combinations. */
import * as Address from "@effect-raft/transport/Address"
import * as TcpOptions from "@effect-raft/transport/TcpOptions"
import * as TcpTransport from "@effect-raft/transport/TcpTransport"
import type { Membership } from "effect-raft/engine"
import * as Environment from "effect-raft/Environment"
import type * as Raft from "effect-raft/Raft"
import { members as memberList, optional, readGiven, reject } from "effect-raft/shared/NodeSettings"
import * as Config from "effect/Config"
import * as Effect from "effect/Effect"
import * as SoleMember from "./soleMember.ts"

export interface Options extends Pick<Raft.Options, "cluster" | "attributes" | "allowsRemoteChanges"> {
  /** The data directory (`RAFT_DIRECTORY`), with the log in `raft` and the SQL database in `app.db`. */
  readonly directory: string | Config.Config<string>
  /**
   * The node ID (`RAFT_ID`), required beyond loopback. Without it, a new node creates a single-node cluster as `n1`.
   */
  readonly id?: string | undefined
  /** The initial members (`RAFT_MEMBERS`). A new node with an `id` but no members waits to be added. */
  readonly members?: ReadonlyArray<Membership.Member> | undefined
  /** The listen address (`RAFT_TCP_LISTEN`). Default: this node's address in `members`, or `127.0.0.1:7101`. */
  readonly listen?: string | undefined
  /** Allows listening beyond loopback without a secret or mutual TLS (`RAFT_ALLOWS_INSECURE`). Default: `false`. */
  readonly allowsInsecure?: boolean | undefined
  /** Exits the process on a fatal error (`RAFT_EXIT_ON_FATAL`); see `Raft.Options`. Default: `true`. */
  readonly exitOnFatal?: boolean | undefined
}

const settings = {
  directory: optional("directory", Environment.text),
  peers: optional("peers", memberList),
  allowsInsecure: optional("allowsInsecure", Environment.boolean)
}

const rejectExposed = (tcp: TcpOptions.TcpOptions, id: string | undefined, allowsInsecure = false) => {
  const location = Address.locate(tcp.listen)
  if (location === undefined || Address.isLocal(location)) return Effect.void
  if (!allowsInsecure && !TcpOptions.isGuarded(tcp)) {
    return reject(
      `any process that reaches ${tcp.listen} could act as a node: require a secret (RAFT_TCP_SECRET) or mutual TLS, ` +
        "or set RAFT_ALLOWS_INSECURE=true on a trusted network"
    )
  }
  // Without an ID, each replica would create its own cluster, and so would a member that has lost its directory.
  return id !== undefined ? Effect.void : reject(
    `RAFT_ID is missing, but is required to listen on ${tcp.listen}. A node that has run without it is n1. ` +
      "A new cluster also needs RAFT_MEMBERS"
  )
}

export const read = Effect.fnUntraced(function*(options: Options) {
  yield* Environment.check(["RAFT"], Object.keys(settings), true)
  const given = { ...yield* readGiven, ...yield* Config.all(settings) }
  const { allowsInsecure = options.allowsInsecure, id = options.id, members = options.members, peers } = given
  const directory = given.directory ??
    (typeof options.directory === "string" ? options.directory : yield* options.directory)
  if (directory === "") return yield* reject("directory is empty: set it to this node's data directory")
  if (members && peers) return yield* reject("both RAFT_MEMBERS and RAFT_PEERS are set: remove one of them")
  const listed = members ?? peers
  const self = listed?.find((each) => each.id === id)
  if (listed !== undefined && self === undefined) {
    const ids = listed.map((each) => each.id).join(", ")
    return yield* reject(`RAFT_ID is ${id ?? "missing"}, but must be one of ${ids}. To join a cluster, omit that list`)
  }
  const { options: tcp, transport } = yield* TcpTransport.makeConfig(options.listen ?? self?.address)
  yield* rejectExposed(tcp, id, allowsInsecure)
  const node: Raft.Options = {
    ...id === undefined ? SoleMember.at(tcp.listen) : { id, bootstrap: members && { members } },
    cluster: given.cluster ?? options.cluster,
    attributes: { ...options.attributes, ...given.attributes },
    allowsRemoteChanges: given.allowsRemoteChanges ?? options.allowsRemoteChanges,
    exitOnFatal: given.exitOnFatal ?? given.endsProcess ?? options.exitOnFatal ?? true
  }
  return { address: self?.address ?? tcp.listen, directory, node, peers, transport }
})
