/**
 * The connections of one node: at most one for each peer, and the peers that it has met.
 *
 * Each node dials the members that it lists. So two nodes may dial each other at the same time, and a node that lists
 * nobody is still found. Of two connections between the same nodes, the one that the node with the lesser name dialled
 * stays. Both nodes see the same two connections, so they keep the same one. If the same node dialled both, the later
 * one stays: a node only dials again after it has lost the first one. A connection of a restarted peer, which has
 * another session, always replaces that of its former process, which may look alive for a while.
 *
 * @since 0.1.0
 */
import type { LogPosition } from "effect-raft/engine"
import type { Peer } from "effect-raft/Transport"
import { type Refusal, refuse } from "../../Handshake.ts"
import { type Conversation, peerOf } from "./conversation.ts"

type NodeId = LogPosition.NodeId

/**
 * How many peers are remembered. A cluster is far smaller. The bound keeps forged names from exhausting memory. Those
 * that left the longest time ago are forgotten first.
 */
const maxMet = 1024

/** Names of nodes have 255 bytes at most, so no node has the name of a client. */
const clientMark = " ".repeat(256)

/** How this node names a client. */
export const clientName = (name: NodeId): NodeId => clientMark + name

/** `Operator` gives its connections names that begin so. */
const operatorMark = clientName("operator-")

/**
 * How many places operators have beyond `maxClients`. A cluster whose clients have taken all places needs an operator
 * most.
 */
export const operatorPlaces = 8

/**
 * The connections of one node, by the names of the peers.
 *
 * @category models
 * @since 0.1.0
 */
export class Connections {
  readonly #self: NodeId
  readonly #current = new Map<NodeId, Conversation>()
  /** What each peer told on its last connection. The one that came or left last is the last one. */
  readonly #met = new Map<NodeId, Peer>()
  /** Clients outside of the cluster. They have names of their own, so no client is taken for a node. */
  readonly #clients = new Map<NodeId, Conversation>()
  readonly #maxClients: number

  constructor(self: NodeId, maxClients = 0) {
    this.#self = self
    this.#maxClients = maxClients
  }

  /** The peers that have introduced themselves, whether they are connected now or not. */
  get met(): ReadonlyArray<Peer> {
    return [...this.#met.values()].map((last) => {
      const peer = this.#current.get(last.id)?.peer
      return peer === undefined ? last : peerOf(peer)
    })
  }

  get current(): ReadonlyArray<Conversation> {
    return [...this.#current.values()]
  }

  get(id: NodeId): Conversation | undefined {
    return this.#current.get(id)
  }

  /** The connection of a client, by the name that `clientName` gives it. */
  client(name: NodeId): Conversation | undefined {
    return this.#clients.get(name)
  }

  /** Adds a connection whose peer is known, in the place of an earlier one, or says why not. */
  admit(newcomer: Conversation): Refusal | undefined {
    const { peer } = newcomer
    if (peer === undefined) return refuse("Name", "the peer has not introduced itself")
    const { node: id } = peer
    if (peer.isClient === true) return this.#admitClient(newcomer, clientName(id))
    const current = this.#current.get(id)
    if (current === undefined && this.#current.size >= maxMet) {
      return refuse("Full", `${this.#self} is connected to ${maxMet} nodes, and accepts no more`)
    }
    if (current !== undefined && !this.#replaces(newcomer, current)) {
      return refuse("Duplicate", `${id} and ${this.#self} are connected already`)
    }
    this.#current.set(id, newcomer)
    this.#remember(peerOf(peer))
    current?.leave()
    return undefined
  }

  /** The connection is closed. */
  dismiss(conversation: Conversation): void {
    const { peer } = conversation
    if (peer?.isClient === true) {
      const name = clientName(peer.node)
      if (this.#clients.get(name) === conversation) this.#clients.delete(name)
      return
    }
    if (peer === undefined || this.#current.get(peer.node) !== conversation) return
    this.#current.delete(peer.node)
    this.#remember(peerOf(peer))
  }

  #remember(peer: Peer): void {
    this.#met.delete(peer.id)
    this.#met.set(peer.id, peer)
    if (this.#met.size <= maxMet) return
    for (const id of this.#met.keys()) {
      if (!this.#current.has(id)) return void this.#met.delete(id)
    }
  }

  #admitClient(newcomer: Conversation, name: NodeId): Refusal | undefined {
    const current = this.#clients.get(name)
    if (current === undefined && !this.#hasPlaceFor(name)) {
      return refuse("Full", `${this.#self} has ${this.#maxClients} clients, and accepts no more`)
    }
    this.#clients.set(name, newcomer)
    current?.leave()
    return undefined
  }

  #hasPlaceFor(name: NodeId): boolean {
    // A node that accepts no clients accepts no operators, either.
    if (this.#maxClients === 0) return false
    if (name.startsWith(operatorMark)) return this.#clients.size < this.#maxClients + operatorPlaces
    const operators = [...this.#clients.keys()].filter((each) => each.startsWith(operatorMark)).length
    return this.#clients.size - Math.min(operators, operatorPlaces) < this.#maxClients
  }

  #replaces(newcomer: Conversation, current: Conversation): boolean {
    return newcomer.peer?.session !== current.peer?.session || this.#diallerOf(newcomer) <= this.#diallerOf(current)
  }

  #diallerOf({ dialled, peer }: Conversation): NodeId {
    return dialled === undefined ? peer?.node ?? "" : this.#self
  }
}
