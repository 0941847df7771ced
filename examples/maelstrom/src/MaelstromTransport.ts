/**
 * A `Transport` over Maelstrom's network. It adds three message types to those of the workload.
 *
 * `raft_hello` is the handshake (see `PeerTable`). `raft` carries one Raft message between connected nodes (see
 * `EnvelopeCodec`), and `raft_note` a side-channel message. Sending never blocks.
 */
import { Clock, Effect, Layer, Option, Random, Schema } from "effect"
import {
  AddressInUse,
  type Connection,
  type Envelope,
  type Notes,
  type Self,
  Transport,
  TransportError
} from "effect-raft/Transport"
import * as EnvelopeCodec from "./EnvelopeCodec.ts"
import type { Message } from "./Message.ts"
import { Network } from "./Network.ts"
import { PeerTable } from "./PeerTable.ts"

/** All times are in milliseconds. */
export interface Options {
  /** The interval between hellos to a member. */
  readonly helloInterval: number
  /** A peer is disconnected this long after its last hello. It must span several hellos, because any may be lost. */
  readonly maxSilence: number
}

export const defaults: Options = { helloInterval: 500, maxSilence: 2500 }

/**
 * Generates a session ID. It includes the time, so it differs from the node's earlier sessions even if `Random` is
 * seeded.
 */
const newSession = Effect.map(
  Effect.all([Clock.currentTimeMillis, Random.nextIntBetween(0, 1023)]),
  ([now, random]) => now * 1024 + random
)

export const make = (network: Network["Service"], options: Options = defaults): Transport["Service"] => {
  let isTaken = false
  /** Maelstrom gives this process one ID, so only one node can join at a time. */
  const take = ({ node }: Self) =>
    Effect.acquireRelease(
      Effect.suspend(() => {
        if (isTaken) return Effect.fail(new TransportError({ reason: new AddressInUse({ address: node }) }))
        isTaken = true
        return Effect.void
      }),
      () =>
        Effect.sync(() => {
          isTaken = false
        })
    )
  const join = Effect.fnUntraced(function*(self: Self, receive: (envelope: Envelope, incarnation: number) => void) {
    yield* take(self)
    const clock = yield* Clock.Clock
    const peerTable = new PeerTable(self, {
      session: yield* newSession,
      now: () => Number(clock.monotonicTimeNanosUnsafe() / 1_000_000n),
      maxSilence: options.maxSilence
    })
    const endpoint = new Endpoint(network, self.node, peerTable)
    yield* Effect.acquireRelease(Effect.void, () => Effect.sync(() => endpoint.leave()))
    yield* network.listen("raft_hello", (message) => endpoint.onHello(message))
    yield* network.listen("raft", (message) => endpoint.onRaft(message, receive))
    yield* network.listen("raft_note", (message) => endpoint.onNote(message))
    const helloTick = Effect.andThen(Effect.sleep(options.helloInterval), Effect.sync(() => endpoint.sendHellos()))
    yield* Effect.forkScoped(Effect.forever(helloTick))
    const connection: Connection = {
      send: (to, envelope) => endpoint.send(to, envelope),
      setMembers: (members) => Effect.sync(() => endpoint.setMembers(members.map(({ id }) => id))),
      peers: Effect.sync(() => peerTable.peers),
      notes: endpoint.notes
    }
    return connection
  })
  return Transport.of({ join })
}

export const layer: Layer.Layer<Transport, never, Network> = Layer.effect(
  Transport,
  Effect.map(Network, (network) => make(network))
)

const Note = Schema.Struct({ note: Schema.Uint8ArrayFromBase64 })

const encodeNote = Schema.encodeSync(Note)
const decodeNote = Schema.decodeUnknownOption(Note)

/** A node's network endpoint, from joining to leaving. */
class Endpoint {
  readonly #network: Network["Service"]
  readonly #name: string
  readonly #peerTable: PeerTable
  #members: ReadonlySet<string> = new Set()
  #hasLeft = false
  #receiveNote: Parameters<Notes["listen"]>[0] = () => {}

  readonly notes: Notes = {
    send: (to, note) => this.#send("note", to, { type: "raft_note", ...encodeNote({ note }) }),
    listen: (receive) => {
      this.#receiveNote = receive
    }
  }

  constructor(network: Network["Service"], name: string, peerTable: PeerTable) {
    this.#network = network
    this.#name = name
    this.#peerTable = peerTable
  }

  leave(): void {
    this.#hasLeft = true
  }

  /** Sets the members. New members get a hello immediately, and all members get one per interval. */
  setMembers(ids: ReadonlyArray<string>): void {
    const before = this.#members
    this.#members = new Set(ids.filter((id) => id !== this.#name))
    for (const id of this.#members) if (!before.has(id)) this.#sendHello(id, this.#peerTable.hello(id, true))
  }

  sendHellos(): void {
    for (const id of this.#members) this.#sendHello(id, this.#peerTable.hello(id, true))
  }

  onHello({ body, src }: Message): void {
    const reply = this.#peerTable.onHello(src, body)
    if (reply !== undefined) this.#sendHello(src, reply)
  }

  onRaft({ body, src }: Message, receive: (envelope: Envelope, incarnation: number) => void): void {
    const incarnation = this.#peerTable.accept(src, body)
    if (incarnation === undefined) return
    const envelope = EnvelopeCodec.decode(body)
    if (envelope !== undefined && envelope.message.from === src) receive(envelope, incarnation)
  }

  onNote({ body, src }: Message): void {
    if (this.#peerTable.accept(src, body) === undefined) return
    const fields = Option.getOrUndefined(decodeNote(body))
    if (fields !== undefined) this.#receiveNote(fields.note, src, false)
  }

  send(to: string, envelope: Envelope): boolean {
    return this.#send("message", to, { type: "raft", ...EnvelopeCodec.encode(envelope) })
  }

  /** Sends to a connected node. */
  #send(kind: "message" | "note", to: string, body: Message["body"]): boolean {
    const address = this.#hasLeft ? undefined : this.#peerTable.addressOf(to)
    return address !== undefined &&
      this.#network.send({ src: this.#name, dest: to, body: { ...body, ...address } }, kind)
  }

  #sendHello(to: string, hello: Message["body"]): void {
    if (!this.#hasLeft) this.#network.send({ src: this.#name, dest: to, body: { type: "raft_hello", ...hello } })
  }
}
