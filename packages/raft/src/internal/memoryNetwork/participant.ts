/** A node or client of a network in memory: whom it is connected to, and what it knows of them. */
import * as Effect from "effect/Effect"
import type * as Queue from "effect/Queue"
import type { NodeId } from "../../engine/data/LogPosition.ts"
import * as Text from "../../shared/Text.ts"
import type { Envelope, Notes, Past, Peer, Self } from "../../Transport.ts"

/** What a node last told of its cluster. Later introductions of one node have greater numbers. */
interface Introduction {
  readonly number: number
  readonly past: Past | undefined
}

/** What arrives at a node: a message, a note, or only a new introduction of the sender. */
export interface Arrival {
  readonly sender: Participant
  readonly introduction: Introduction
  readonly content: Envelope | Uint8Array | undefined
}

/** One end of a connection. */
interface Link {
  readonly other: Participant
  /** Whether this node opened the connection. */
  readonly isDialled: boolean
  introduction: Introduction
}

type Receive = (envelope: Envelope, incarnation: number, past?: Past) => void

/** One stay of a node in the network. A node that comes back is another participant. */
export class Participant {
  readonly self: Self
  readonly inbox: Queue.Queue<Arrival>
  /** Runs an effect in the node's scope: never after the node has left. */
  readonly later: (effect: Effect.Effect<void>) => unknown
  members: ReadonlySet<NodeId> = new Set()
  /** All nodes that this one has been connected to, and what each last told of itself. */
  readonly met = new Map<NodeId, Peer>()
  readonly connected = new Map<NodeId, Link>()
  /** Peers that this node refuses, and why. */
  readonly refused = new Map<NodeId, string>()
  isPresent = false
  onNote: Parameters<Notes["listen"]>[0] = () => {}
  introduction: Introduction = { number: 0, past: undefined }
  readonly #receive: Receive
  readonly #messages = new Map<NodeId, number>()
  readonly #notes = new Map<NodeId, number>()

  constructor(
    self: Self,
    receive: Receive,
    inbox: Queue.Queue<Arrival>,
    later: (effect: Effect.Effect<void>) => unknown
  ) {
    this.self = self
    this.#receive = receive
    this.inbox = inbox
    this.later = later
  }

  get id(): NodeId {
    return this.self.node
  }

  get isClient(): boolean {
    return this.self.isClient === true
  }

  /** How many messages, or notes, of each sender are on their way to this node. */
  inFlight(content: Arrival["content"]): Map<NodeId, number> {
    return Text.isBytes(content) ? this.#notes : this.#messages
  }

  /** Updates `introduction` if the node now tells something else about its cluster. */
  renew(): void {
    const { number, past } = this.introduction
    const now = this.self.past?.()
    if (now?.origin === past?.origin && now?.founders === past?.founders) return
    this.introduction = { number: number + 1, past: now }
  }

  connectTo(other: Participant, isDialled: boolean): void {
    this.refused.delete(other.id)
    this.connected.set(other.id, { other, isDialled, introduction: other.introduction })
    if (!other.isClient) this.met.set(other.id, peerOf(other, other.introduction.past))
  }

  disconnect(id: NodeId): void {
    this.connected.get(id)?.other.connected.delete(this.id)
    this.connected.delete(id)
  }

  /** Whether the node refuses the other one, which is logged once. Clients are not judged. */
  refuses(other: Participant, past: Past | undefined, isDialled: boolean): boolean {
    if (this.isClient || other.isClient) return false
    const detail = this.self.judge?.(peerOf(other, past), isDialled)
    if (detail === undefined) return false
    if (this.refused.get(other.id) !== detail) {
      for (const [one, peer] of [[this, other], [other, this]] as const) one.#logRefusal(peer.id, detail)
    }
    this.refused.set(other.id, detail)
    return true
  }

  /** Hands what has arrived to the node, unless the node refuses the sender. */
  take({ content, introduction, sender }: Arrival): void {
    const link = this.connected.get(sender.id)
    const known = link?.other === sender ? link : undefined
    if (known !== undefined && introduction.number > known.introduction.number) {
      known.introduction = introduction
      if (!sender.isClient) this.met.set(sender.id, peerOf(sender, introduction.past))
      if (this.refuses(sender, introduction.past, known.isDialled)) this.disconnect(sender.id)
    }
    if (content === undefined || this.refused.has(sender.id)) return
    if (Text.isBytes(content)) this.onNote(content, sender.id, sender.isClient)
    else this.#receive(content, sender.self.incarnation, (known ?? { introduction }).introduction.past)
  }

  #logRefusal(peer: NodeId, detail: string): void {
    const { cluster, node } = this.self
    this.later(Effect.annotateLogs(Effect.logWarning("refused"), { reason: "Origin", detail, cluster, node, peer }))
  }
}

const peerOf = ({ self: { attributes, incarnation, node } }: Participant, past: Past | undefined): Peer => ({
  id: node,
  incarnation,
  attributes,
  ...(past !== undefined && { past })
})
