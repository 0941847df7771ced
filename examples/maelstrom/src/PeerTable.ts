/**
 * The peer table. Maelstrom's network is connectionless, so nodes emulate connections with a periodic handshake
 * (hello).
 *
 * A node picks a new session ID at every start. A hello carries the sender's cluster name, disk ID and session ID, and
 * echoes the receiver's session ID. A peer counts as connected if it has sent a recent hello and echoed the current ID.
 * Messages to or from an earlier session are therefore never accepted.
 *
 * A hello can request a reply. A node that sees a new session requests a reply immediately, to complete the handshake.
 * Only hellos keep a connection alive, so it times out once neither node has the other in its membership.
 */
import { Option, Schema } from "effect"
import type { Peer, Self } from "effect-raft/Transport"
import type { Body } from "./Message.ts"
import { Count } from "./RaftMessage.ts"

const Hello = Schema.Struct({
  cluster: Schema.String,
  incarnation: Count,
  attributes: Schema.Record(Schema.String, Schema.String),
  session: Count,
  /** The receiver's session, as last seen by the sender. */
  knows: Schema.NullOr(Count),
  /** Whether a reply is requested. */
  asks: Schema.Boolean
})

/** The sessions of the sender and the receiver. */
const Address = Schema.Struct({ session: Count, to: Count })

const decodeHello = Schema.decodeUnknownOption(Hello)
const encodeHello = Schema.encodeSync(Hello)
const decodeAddress = Schema.decodeUnknownOption(Address)

/** The maximum number of peers. Bounds the memory that forged node IDs can use. */
const maxPeers = 1024

interface PeerState extends Peer {
  readonly session: number
  /** Whether the peer's last hello carried this node's current session. */
  readonly hasOurSession: boolean
  readonly lastHelloAt: number
}

export interface Options {
  /** This node's session. */
  readonly session: number
  /** The time in milliseconds, from a monotonic clock. */
  readonly now: () => number
  /** A peer is disconnected this many milliseconds after its last hello. */
  readonly maxSilence: number
}

export class PeerTable {
  readonly #self: Self
  readonly #options: Options
  readonly #known = new Map<string, PeerState>()

  constructor(self: Self, options: Options) {
    this.#self = self
    this.#options = options
  }

  get peers(): ReadonlyArray<Peer> {
    return [...this.#known].map(([id, { attributes, incarnation }]) => ({ id, incarnation, attributes }))
  }

  /** Builds a hello for a peer. */
  hello(to: string, asks: boolean): Body {
    const { attributes, cluster, incarnation } = this.#self
    const knows = this.#known.get(to)?.session ?? null
    return encodeHello({ cluster, incarnation, attributes, session: this.#options.session, knows, asks })
  }

  /** Handles a hello. Returns the reply, if one is due. */
  onHello(from: string, body: Body): Body | undefined {
    const hello = Option.getOrUndefined(decodeHello(body))
    if (hello === undefined || hello.cluster !== this.#self.cluster || from === this.#self.node) return undefined
    const before = this.#known.get(from)
    if (before === undefined && this.#known.size >= maxPeers) return undefined
    const { attributes, incarnation, session } = hello
    const hasOurSession = hello.knows === this.#options.session
    this.#known.set(from, {
      id: from,
      incarnation,
      attributes,
      session,
      hasOurSession,
      lastHelloAt: this.#options.now()
    })
    const isNew = before?.session !== session
    return hello.asks || isNew ? this.hello(from, isNew) : undefined
  }

  /** The session fields for a message to a peer; undefined if it is not connected. */
  addressOf(to: string): Body | undefined {
    const known = this.#known.get(to)
    const isConnected = known !== undefined && known.hasOurSession
      && this.#options.now() - known.lastHelloAt <= this.#options.maxSilence
    return isConnected ? { session: this.#options.session, to: known.session } : undefined
  }

  /** Returns the sender's disk ID if the message carries both nodes' current sessions, and otherwise undefined. */
  accept(from: string, body: Body): number | undefined {
    const address = Option.getOrUndefined(decodeAddress(body))
    const known = this.#known.get(from)
    if (address === undefined || known === undefined) return undefined
    if (address.session !== known.session || address.to !== this.#options.session) return undefined
    this.#known.set(from, { ...known, hasOurSession: true })
    return known.incarnation
  }
}
