/** A node or client on an in-memory network, with its connections and peer metadata. */
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import type { NodeId } from "../../engine/data/LogPosition.ts"
import * as Text from "../../shared/Text.ts"
import type { Envelope, Notes, Past, Peer, Self } from "../../Transport.ts"

/** The cluster identity that a node last sent. `number` increases with each change. */
interface Handshake {
  readonly number: number
  readonly past: Past | undefined
}

/** A delivery: a Raft message, a side-channel message, or only the sender's updated handshake. */
export interface Arrival {
  readonly sender: Participant
  readonly handshake: Handshake
  readonly content: Envelope | Uint8Array | undefined
}

export interface PeerDown {
  readonly down: NodeId
}

/** One end of a connection. */
interface Link {
  readonly other: Participant
  /** Whether this node opened the connection. */
  readonly isDialled: boolean
  handshake: Handshake
}

type Receive = (envelope: Envelope, incarnation: number, past?: Past) => void

/** One run of a node, from joining the network to leaving it. A node that rejoins is a new participant. */
export class Participant {
  readonly self: Self
  readonly inbox: Queue.Queue<Arrival | PeerDown>
  /** Forks an effect in the node's scope, so that it never runs after the node has left. */
  readonly fork: (effect: Effect.Effect<void>) => unknown
  members: ReadonlySet<NodeId> = new Set()
  /** The nodes that a client has dialled. Unlike `members`, they are not reconnected. */
  readonly dialled = new Set<NodeId>()
  /** Every node that this node has connected to, with its latest metadata. */
  readonly peers = new Map<NodeId, Peer>()
  readonly connected = new Map<NodeId, Link>()
  /** The peers that this node rejects, with the reasons. */
  readonly rejected = new Map<NodeId, string>()
  isPresent = false
  onNote: Parameters<Notes["listen"]>[0] = () => {}
  handshake: Handshake = { number: 0, past: undefined }
  readonly #receive: Receive
  readonly #messages = new Map<NodeId, number>()
  readonly #notes = new Map<NodeId, number>()

  constructor(
    self: Self,
    receive: Receive,
    inbox: Queue.Queue<Arrival | PeerDown>,
    fork: (effect: Effect.Effect<void>) => unknown
  ) {
    this.self = self
    this.#receive = receive
    this.inbox = inbox
    this.fork = fork
  }

  get id(): NodeId {
    return this.self.node
  }

  get isClient(): boolean {
    return this.self.isClient === true
  }

  /**
   * The number of in-flight messages per sender. Raft and side-channel messages are counted separately, and the type of
   * `content` selects which counts to return.
   */
  inFlight(content: Arrival["content"]): Map<NodeId, number> {
    return Text.isBytes(content) ? this.#notes : this.#messages
  }

  /** Updates `handshake` if the node's cluster identity has changed. */
  renew(): void {
    const { number, past } = this.handshake
    const now = this.self.past?.()
    if (now?.origin === past?.origin && now?.founders === past?.founders) return
    this.handshake = { number: number + 1, past: now }
  }

  connectTo(other: Participant, isDialled: boolean): void {
    this.rejected.delete(other.id)
    this.connected.set(other.id, { other, isDialled, handshake: other.handshake })
    if (!other.isClient) this.peers.set(other.id, peerOf(other, other.handshake.past))
  }

  wants(other: Participant): boolean {
    return this.members.has(other.id) || this.dialled.has(other.id)
  }

  disconnect(id: NodeId): void {
    const other = this.connected.get(id)?.other
    other?.connected.delete(this.id)
    other?.dialled.delete(this.id)
    this.connected.delete(id)
  }

  /** Waits `delay` milliseconds, then adds a report that the peer is down to the end of the node's inbox. */
  reportDown(peer: NodeId, delay: number): void {
    const report = () => void Queue.offerUnsafe(this.inbox, { down: peer })
    if (delay === 0) return report()
    this.fork(Effect.andThen(Effect.sleep(delay), Effect.sync(report)))
  }

  /** Whether this node rejects the peer. Each rejection is logged once. Clients are never rejected. */
  rejects(other: Participant, past: Past | undefined, isDialled: boolean): boolean {
    if (this.isClient || other.isClient) return false
    const detail = this.self.judge?.(peerOf(other, past), isDialled)
    if (detail === undefined) return false
    if (this.rejected.get(other.id) !== detail) {
      for (const [one, peer] of [[this, other], [other, this]] as const) one.#logRejection(peer.id, detail)
    }
    this.rejected.set(other.id, detail)
    return true
  }

  /** Delivers a message to the node, unless the node rejects the sender. */
  take({ content, handshake, sender }: Arrival): void {
    const link = this.connected.get(sender.id)
    const known = link?.other === sender ? link : undefined
    if (known !== undefined && handshake.number > known.handshake.number) {
      known.handshake = handshake
      if (!sender.isClient) this.peers.set(sender.id, peerOf(sender, handshake.past))
      if (this.rejects(sender, handshake.past, known.isDialled)) this.disconnect(sender.id)
    }
    if (content === undefined || this.rejected.has(sender.id)) return
    if (Text.isBytes(content)) this.onNote(content, sender.id, sender.isClient, true)
    else this.#receive(content, sender.self.incarnation, (known ?? { handshake }).handshake.past)
  }

  #logRejection(peer: NodeId, detail: string): void {
    const { cluster, node } = this.self
    this.fork(Effect.annotateLogs(Effect.logWarning("refused"), { reason: "Origin", detail, cluster, node, peer }))
  }
}

const peerOf = ({ self: { attributes, incarnation, node } }: Participant, past: Past | undefined): Peer => ({
  id: node,
  incarnation,
  attributes,
  ...(past !== undefined && { past })
})
