/**
 * The contract of a transport, which carries messages between nodes.
 *
 * A transport may lose, repeat, delay and reorder messages. It must not deliver what nobody sent, and it must not make
 * the node wait. `TransportTest` of `@effect-raft/testing` has a test for each promise.
 *
 * @since 0.1.0
 */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type { NodeId } from "./engine/data/LogPosition.ts"
import type { Member } from "./engine/data/membership/Membership.ts"
import type { Message } from "./engine/data/Message.ts"
import type { Entries } from "./Entries.ts"
import type { Unreachable } from "./RaftError.ts"

/**
 * Another process, or another node, already uses the address.
 *
 * @category errors
 * @since 0.1.0
 */
export class AddressInUse extends Schema.TaggedError<AddressInUse>()("AddressInUse", {
  address: Schema.String,
  /** Set if it is certain that another node in this process uses the address. */
  isOwn: Schema.optionalKey(Schema.Boolean)
}) {
  override get message() {
    return `${this.address} is in use${
      this.isOwn === true ? ": this process already has it open, for another node" : ""
    }`
  }
}

/**
 * The node cannot listen on this address: it is malformed, unknown, or belongs to another machine.
 *
 * @category errors
 * @since 0.1.0
 */
export class AddressInvalid extends Schema.TaggedError<AddressInvalid>()("AddressInvalid", {
  address: Schema.String,
  detail: Schema.String
}) {
  override get message() {
    return `cannot listen on ${this.address}: ${this.detail}`
  }
}

/**
 * A node could not join the network. Once it has joined, nothing fails: a message that cannot be delivered is lost.
 *
 * @category errors
 * @since 0.1.0
 */
export class TransportError extends Schema.TaggedError<TransportError>()("TransportError", {
  reason: Schema.Union([AddressInUse, AddressInvalid])
}) {
  override get message() {
    return this.reason.message
  }
}

/**
 * A message with its payloads.
 *
 * @category models
 * @since 0.1.0
 */
export interface Envelope {
  readonly message: Message
  /**
   * With `AppendEntries`: the entries after `previous` up to `last`, in the terms that `runs` say. Otherwise undefined.
   */
  readonly entries: Entries | undefined
  /**
   * With `InstallSnapshot`: the `length` bytes of the snapshot from `offset` on, if there are any. Otherwise undefined.
   */
  readonly chunk?: Uint8Array | undefined
}

/**
 * What a node tells other nodes of the cluster that its log belongs to.
 *
 * @category models
 * @since 0.1.0
 */
export interface Past {
  /**
   * The random number of the cluster, once this node knows that the entry with it is committed. 1 for a log without
   * such a number, 0 for an empty log.
   */
  readonly origin: number
  /** While the log is empty: a checksum of the list of founders that this node was given. Otherwise 0. */
  readonly founders: number
}

/**
 * What a node tells other nodes when it introduces itself.
 *
 * @category models
 * @since 0.1.0
 */
export interface Self {
  readonly cluster: string
  readonly node: NodeId
  /** A number that identifies the node's disk. */
  readonly incarnation: number
  /** Facts for the other nodes, for instance the address of this node's HTTP interface. At most 4 KiB in all. */
  readonly attributes: Readonly<Record<string, string>>
  /**
   * What this node tells of its cluster. The transport calls it at each introduction, also while `join` runs, and the
   * answer may change over time.
   */
  readonly past?: () => Past
  /**
   * Why this node refuses a peer, in a sentence that tells an operator what to do; undefined if it accepts the peer.
   * `isDialled` says that this node opened the connection. The transport calls it when a peer introduces itself, when a
   * connected peer tells a new `past`, and for each connected peer when this node calls `introduce`.
   */
  readonly judge?: (peer: Peer, isDialled: boolean) => string | undefined
  /** This process is a client: it has no log, and sends and hears nothing but notes. */
  readonly isClient?: boolean
}

/**
 * What another node has told when it introduced itself.
 *
 * @category models
 * @since 0.1.0
 */
export interface Peer {
  readonly id: NodeId
  readonly incarnation: number
  readonly attributes: Readonly<Record<string, string>>
  /** Undefined if the peer runs a version that does not tell it. */
  readonly past?: Past | undefined
}

/**
 * Bytes that travel beside the log, for forwarded commands and for clients. As with messages, the transport may lose
 * them.
 *
 * @category models
 * @since 0.1.0
 */
export interface Notes {
  /** `false` says that the note was certainly not sent. Returns at once. */
  readonly send: (to: NodeId, note: Uint8Array) => boolean
  /** `false` if the node is connected, and speaks a protocol without notes. By default, every node reads notes. */
  readonly isReadBy?: (node: NodeId) => boolean
  /**
   * Whether a note or message of this node is arriving: some of its bytes are there, and not all. Then the node is not
   * silent. With a transport that does not have it, clients may ask again for a large answer that is on its way.
   */
  readonly isArriving?: (from: NodeId) => boolean
  /** Calls `receive` with each note that arrives. `isClient` says that the sender is a client and no node. */
  readonly listen: (receive: (note: Uint8Array, from: NodeId, isClient: boolean) => void) => void
}

/**
 * Where a client finds a node. Without an id, any node of the cluster may answer at the address.
 *
 * @category models
 * @since 0.1.0
 */
export interface Contact {
  readonly id?: NodeId | undefined
  readonly address: string
}

/**
 * The network as one node sees it.
 *
 * @category models
 * @since 0.1.0
 */
export interface Connection {
  /**
   * Sends a message. `false` says that the message was certainly not sent, because `to` is not connected or too many
   * messages wait for it. `true` promises nothing. Returns at once.
   */
  readonly send: (to: NodeId, envelope: Envelope) => boolean
  /**
   * Sets the nodes to stay connected to, with their addresses. The node calls it whenever the membership in its log
   * changes. The list includes members that are being removed, and may include this node.
   *
   * `elsewhere` names other addresses of members. The transport tries them when a member does not answer at the address
   * in `members`. A transport that ignores `elsewhere` does not find members that have all moved at once.
   */
  readonly setMembers: (members: ReadonlyArray<Member>, elsewhere?: ReadonlyArray<Member>) => Effect.Effect<void>
  /**
   * The nodes that have introduced themselves so far, whether they are connected now or not. A transport may forget
   * those that left long ago.
   */
  readonly peers: Effect.Effect<ReadonlyArray<Peer>>
  /**
   * `Self.past` has changed: tells it to all connected peers, before any message that is sent afterwards, and judges
   * these peers again. Returns at once. A transport without it does not use `past` and `judge` either.
   */
  readonly introduce?: () => void
  /** How many bytes of entries, or of a snapshot, one message can carry. Undefined if there is no limit. */
  readonly maxEntryBytes?: number
  /** Why other nodes could not connect to such a member, in a sentence; undefined if its name and address are valid. */
  readonly faultOfMember?: (member: Member) => string | undefined
  /**
   * For clients: connects to a node at once, or tells why that is not possible. Succeeds with the id of the node, and
   * does not dial again when the connection is lost. With a transport that does not have it, an operator does not learn
   * the reason, and needs the ids of the nodes.
   */
  readonly dial?: (contact: Contact) => Effect.Effect<NodeId, Unreachable>
  /**
   * For how many more milliseconds the others accept the certificate of this node; negative once it has expired. Absent
   * if the node has none.
   */
  readonly certificateRemaining?: () => number
  /** A transport without notes forwards no commands and has no clients. Everything else works. */
  readonly notes?: Notes
}

/**
 * Carries messages between the nodes of one cluster.
 *
 * @category services
 * @since 0.1.0
 */
export class Transport extends Context.Service<Transport, {
  /**
   * Joins the network until the scope closes. The transport calls `receive` with each message that arrives, one at a
   * time; `receive` returns at once. Messages arrive only from nodes that named the same cluster, under the name that
   * they gave. `incarnation` is the one that the sender gave, and `past` is what it last told of its cluster. `past` is
   * undefined if the versions of the two nodes cannot tell it.
   */
  readonly join: (
    self: Self,
    receive: (envelope: Envelope, incarnation: number, past?: Past) => void
  ) => Effect.Effect<Connection, TransportError, Scope.Scope>
}>()("effect-raft/Transport") {}
