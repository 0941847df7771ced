/** One WebSocket to a peer. A text frame is a hello, and the first byte of a binary frame is its kind. */
import * as EnvelopeCodec from "@effect-raft/transport/EnvelopeCodec"
import type { WebSocket } from "@effect/platform-node/NodeWS"
import { Effect, Schema } from "effect"
import { Unreachable } from "effect-raft/RaftError"
import type { Contact, Envelope, Past, Self } from "effect-raft/Transport"
import { Socket } from "effect/socket"

export const maxFrameBytes = 16 * 1024 * 1024
/** The limit of each kind of frame, so that notes cannot crowd out Raft messages. */
const maxQueuedBytes = 2 * maxFrameBytes
const kinds = { message: 0, note: 1, keepAlive: 2 }

const Hello = Schema.fromJsonString(Schema.Struct({
  cluster: Schema.String,
  isClient: Schema.Boolean,
  protocols: Schema.Struct({ oldest: Schema.Int, newest: Schema.Int }),
  peer: Schema.Struct({
    id: Schema.NonEmptyString,
    incarnation: Schema.Int,
    attributes: Schema.Record(Schema.String, Schema.String),
    past: Schema.optional(Schema.Struct({ origin: Schema.Int, founders: Schema.Int }))
  })
}))
export type Hello = typeof Hello.Type

export interface Handlers {
  readonly onHello: (hello: Hello) => void
  readonly onMessage: (envelope: Envelope, incarnation: number, past?: Past) => void
  readonly onNote: (note: Uint8Array, from: string, isClient: boolean) => void
}

/** By default nginx drops both headers, and the peer's application then responds as to an ordinary request. */
const notUpgraded = (status: number | undefined) =>
  `received HTTP ${status} instead of a WebSocket upgrade. Check that the node is running, and that any proxy in ` +
  "front of it forwards the Upgrade and Connection headers over HTTP/1.1"

export class Link {
  readonly #ws: WebSocket
  readonly #self: Self
  readonly #dialled: Contact | undefined
  readonly #queued = { message: 0, note: 0, keepAlive: 0 }
  #hello: Hello | undefined
  #protocol = 0
  #closeReason: Unreachable | undefined

  constructor(ws: WebSocket, self: Self, dialled: Contact | undefined) {
    this.#ws = ws
    this.#self = self
    this.#dialled = dialled
    ws.on("error", ({ message }) => this.close("Absent", message))
    ws.on(
      "unexpected-response",
      (_, { statusCode }) =>
        statusCode === 401 ? this.close("Secret", "the secret is wrong") : this.close("Absent", notUpgraded(statusCode))
    )
  }

  get peerId(): string | undefined {
    return this.#closeReason === undefined ? this.#hello?.peer.id : undefined
  }

  /** Reads until the connection is lost or idle, and returns the reason. */
  run(handlers: Handlers): Effect.Effect<Unreachable> {
    return Effect.gen({ self: this }, function*() {
      const socket = yield* Socket.fromWebSocket(Effect.succeed(this.#ws), { openTimeout: "3 seconds" })
      const { pull } = yield* socket.reader
      this.introduce()
      const keepAlive = Effect.sync(() => this.send("keepAlive", new Uint8Array()))
      yield* keepAlive.pipe(Effect.delay("2 seconds"), Effect.forever, Effect.forkScoped)
      while (true) {
        for (const frame of yield* Effect.timeout(pull, "10 seconds")) {
          if (this.#closeReason !== undefined) return this.#closeReason
          if (typeof frame !== "string") this.#deliver(frame, handlers)
          else this.#accept(yield* Schema.decodeEffect(Hello)(frame), handlers)
        }
      }
    }).pipe(
      Effect.catch((error) => Effect.sync(() => this.close("Absent", `the connection has ended (${error.message})`))),
      Effect.scoped
    )
  }

  /** Writes to the WebSocket directly, because the writer of `Socket` does not report how much is queued. */
  send(kind: keyof typeof kinds, bytes: Uint8Array): boolean {
    const cost = bytes.length + 1024 // A small frame occupies memory too.
    if (bytes.length >= maxFrameBytes || this.#queued[kind] + cost > maxQueuedBytes) return false
    this.#queued[kind] += cost
    this.#ws.send(Buffer.concat([Uint8Array.of(kinds[kind]), bytes]), () => void (this.#queued[kind] -= cost))
    return true
  }

  sendMessage(envelope: Envelope): boolean {
    return this.send("message", EnvelopeCodec.encode(envelope, this.#protocol))
  }

  /** Sends the hello, at the start and whenever this node's cluster ID changes. */
  introduce(): void {
    if (this.#ws.readyState !== this.#ws.OPEN) return
    const { attributes, cluster, incarnation, isClient = false, node, past } = this.#self
    const peer = { id: node, incarnation, attributes, past: past?.() }
    this.#ws.send(Schema.encodeSync(Hello)({ cluster, isClient, peer, protocols: EnvelopeCodec.protocols }))
    if (this.#hello !== undefined) this.#validate(this.#hello)
  }

  close(reason: Unreachable["reason"], detail: string): Unreachable {
    const node = this.#dialled?.id ?? this.#dialled?.address ?? this.peerId ?? "a peer"
    this.#closeReason ??= new Unreachable({ node, reason, detail })
    this.#ws.terminate()
    return this.#closeReason
  }

  #validate({ cluster, isClient, peer }: Hello): Unreachable | undefined {
    if (cluster !== this.#self.cluster) return this.close("Cluster", `${peer.id} is in the cluster ${cluster}`)
    const expected = this.peerId ?? this.#dialled?.id ?? peer.id
    if (peer.id !== expected || peer.id === this.#self.node) return this.close("Name", `its ID is ${peer.id}`)
    const rejection = isClient ? undefined : this.#self.judge?.(peer, this.#dialled !== undefined)
    return rejection === undefined ? undefined : this.close("Cluster", rejection)
  }

  #accept(hello: Hello, { onHello }: Handlers): void {
    const protocol = EnvelopeCodec.negotiate(hello.protocols)
    if (protocol === undefined) return void this.close("Version", "there is no common protocol version")
    if (this.#validate(hello) !== undefined) return
    this.#hello = hello
    this.#protocol = protocol
    onHello(hello)
  }

  #deliver(frame: Uint8Array, { onMessage, onNote }: Handlers): void {
    if (this.#hello === undefined) return void this.close("Refused", "it sent no hello")
    const { isClient, peer } = this.#hello
    if (frame[0] === kinds.note) onNote(frame.subarray(1), peer.id, isClient)
    if (frame[0] !== kinds.message) return
    const decoded = EnvelopeCodec.decode(frame.subarray(1))
    if (decoded._tag === "Failure") this.close("Refused", decoded.failure.message)
    else if (isClient || decoded.success.message.from !== peer.id) this.close("Refused", "it posed as another node")
    else onMessage(decoded.success, peer.incarnation, peer.past)
  }
}
