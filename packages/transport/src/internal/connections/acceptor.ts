/**
 * Runs a conversation on each inbound stream, and bounds the unfinished handshakes.
 *
 * A peer is unknown until its handshake completes, so it may wait in any free slot, a node's or a client's. If none is
 * free, it replaces the oldest unfinished handshake. Neither a crowd of clients nor silent peers can therefore keep a
 * member out.
 */
import type { ClientCounts } from "effect-raft/Transport"
import * as Effect from "effect/Effect"
import type { Refusal } from "../../Handshake.ts"
import { refuse } from "../../Handshake.ts"
import { type ByteStream, Conversation, type Ending, Lost, type NodeContext } from "./conversation.ts"
import type { TransportLog } from "./transportLog.ts"

const reasonOf = (closeReason: Ending): keyof ClientCounts["refused"] => {
  if (closeReason._tag === "Lost") return "Unfinished"
  const code = closeReason._tag === "Refusal" ? closeReason.code : undefined
  return code === "Full" || code === "Secret" || code === "Certificate" ? code : "Other"
}

export class Acceptor {
  /** The handshakes of clients that have failed. */
  readonly refused = { Full: 0, Secret: 0, Certificate: 0, Unfinished: 0, Other: 0 }
  readonly #context: NodeContext
  readonly #log: TransportLog
  readonly #run: (effect: Effect.Effect<void>) => unknown
  /** The inbound connections that are not admitted, oldest first. */
  readonly #unfinished = new Set<Conversation>()
  readonly #nodes = new Set<Conversation>()
  readonly #clients = new Set<Conversation>()

  constructor(context: NodeContext, log: TransportLog, run: (effect: Effect.Effect<void>) => unknown) {
    this.#context = { ...context, admit: (connection) => this.#admit(connection, context.admit) }
    this.#log = log
    this.#run = run
  }

  readonly onSocket = (socket: ByteStream): void => {
    const { maxClients = 0, maxConnections } = this.#context.options
    const free = maxConnections - this.#nodes.size + Math.max(0, maxClients - this.#clients.size)
    if (this.#unfinished.size >= free) {
      const [oldest] = this.#unfinished
      if (oldest === undefined) return void socket.destroy()
      this.#unfinished.delete(oldest)
      oldest.hangUp(new Lost({ detail: "a newer connection has replaced its unfinished handshake" }))
    }
    const connection = new Conversation(this.#context, socket, undefined)
    this.#unfinished.add(connection)
    this.#run(Effect.map(connection.attend, (closeReason) => {
      for (const each of [this.#unfinished, this.#nodes, this.#clients]) each.delete(connection)
      if (connection.claimsClient && !connection.wasOpen) this.refused[reasonOf(closeReason)]++
      this.#log.ended(connection, closeReason)
    }))
  }

  #admit(connection: Conversation, admit: NodeContext["admit"]): Refusal | undefined {
    const { identity: { node }, options: { maxConnections } } = this.#context
    const isClient = connection.peer?.isClient === true
    const rejection = !isClient && this.#nodes.size >= maxConnections
      ? refuse("Full", `${node} has reached its limit of ${maxConnections} connections from nodes`)
      : admit(connection)
    if (rejection !== undefined) return rejection
    this.#unfinished.delete(connection)
    const admitted = isClient ? this.#clients : this.#nodes
    admitted.add(connection)
    return undefined
  }
}
