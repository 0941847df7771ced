/**
 * TCP proxies between the nodes of a cluster. Each direction between two nodes is a link that tests can cut or
 * throttle. The first frame of a connection identifies the connecting node.
 *
 * A cut link loses no data. As with TCP, data is buffered until the link heals or one side disconnects, so it arrives
 * late, which is harder on nodes than loss.
 */
import { FrameDecoder } from "@effect-raft/transport/Frame"
import * as Handshake from "@effect-raft/transport/Handshake"
import { Effect, Result } from "effect"
import type { Buffer } from "node:buffer"
import { connect, createServer, type Server, type Socket } from "node:net"

/** A node's advertised address (`raft`) and listen address. */
interface NodeAddress {
  readonly id: string
  readonly raft: string
  readonly listen: string
}

/** The bytes buffered per direction of a connection before backpressure pauses the sender. */
const window = 256 * 1024

/** One direction between two nodes. */
class Link {
  isCut = false
  /** The one-way delay in milliseconds. */
  latency = 0
  bytesPerSecond = Number.POSITIVE_INFINITY
  /** The total number of bytes forwarded. */
  bytesForwarded = 0
  /** The time at which the last forwarded byte finishes transmitting. */
  busyUntil = 0
  readonly pipes = new Set<Pipe>()

  cut(isCut: boolean): void {
    this.isCut = isCut
    for (const pipe of this.pipes) pipe.flow()
  }
}

/** The in-flight data of one connection on one link, in order. */
class Pipe {
  readonly #source: Socket
  readonly #target: Socket
  readonly #link: Link
  readonly #held: Array<{ readonly bytes: Buffer; readonly due: number }> = []
  #size = 0
  #hasEnded = false
  #timer: NodeJS.Timeout | undefined

  constructor(source: Socket, target: Socket, link: Link) {
    this.#source = source
    this.#target = target
    this.#link = link
    link.pipes.add(this)
    source.on("data", (bytes: Buffer) => this.take(bytes))
    source.once("close", () => {
      this.#hasEnded = true
      this.flow()
    })
    target.once("close", () => this.#close())
  }

  take(bytes: Buffer): void {
    this.#held.push({ bytes, due: performance.now() + this.#link.latency })
    this.#size += bytes.length
    if (this.#size > window) this.#source.pause()
    this.flow()
  }

  /** Forwards the data that is due, and sets a timer for the remainder. */
  flow(): void {
    clearTimeout(this.#timer)
    const link = this.#link
    while (!link.isCut) {
      const first = this.#held[0]
      if (first === undefined) break
      const now = performance.now()
      const at = Math.max(first.due, link.busyUntil)
      if (at > now) {
        this.#timer = setTimeout(() => this.flow(), at - now)
        return
      }
      this.#held.shift()
      this.#size -= first.bytes.length
      link.busyUntil = now + 1000 * first.bytes.length / link.bytesPerSecond
      link.bytesForwarded += first.bytes.length
      this.#target.write(first.bytes)
      if (this.#size <= window) this.#source.resume()
    }
    // The close is delivered after the data, and not while the link is cut.
    if (this.#hasEnded && this.#held.length === 0 && !link.isCut) this.#target.destroy()
  }

  #close(): void {
    clearTimeout(this.#timer)
    this.#link.pipes.delete(this)
    // The receiver has closed. The sender sees that once the reverse link delivers the close.
    this.#source.resume()
    this.#held.length = 0
    this.#hasEnded = true
  }
}

export class Links {
  readonly #links = new Map<string, Link>()
  readonly #ids: ReadonlyArray<string>
  readonly #sockets = new Set<Socket>()
  readonly #servers: Array<Server> = []

  private constructor(nodes: ReadonlyArray<NodeAddress>) {
    this.#ids = nodes.map(({ id }) => id)
    for (const from of this.#ids) for (const to of this.#ids) this.#links.set(`${from} ${to}`, new Link())
  }

  /** Creates links between all nodes, initially unthrottled. They close with the scope. */
  static readonly between = (nodes: ReadonlyArray<NodeAddress>) =>
    Effect.acquireRelease(
      Effect.promise(async () => {
        const links = new Links(nodes)
        for (const address of nodes) await links.#listen(address)
        return links
      }),
      (links) =>
        Effect.sync(() => {
          for (const server of links.#servers) server.close()
          for (const socket of links.#sockets) socket.destroy()
        })
    )

  /** The link from one node to another. The reverse direction is a separate link. */
  of(from: string, to: string): Link {
    const link = this.#links.get(`${from} ${to}`)
    if (link === undefined) throw new Error(`there is no link from ${from} to ${to}`)
    return link
  }

  /** Cuts every link from a node in `from` to a node in `to`. */
  cut(from: ReadonlyArray<string>, to: ReadonlyArray<string>): Effect.Effect<void> {
    return Effect.sync(() => {
      for (const one of from) for (const other of to) if (one !== other) this.of(one, other).cut(true)
    })
  }

  /** Partitions a node from all others, in both directions. */
  isolate(id: string): Effect.Effect<void> {
    return Effect.andThen(this.cut([id], this.#ids), this.cut(this.#ids, [id]))
  }

  readonly heal: Effect.Effect<void> = Effect.sync(() => {
    for (const link of this.#links.values()) link.cut(false)
  })

  /** Sets the latency and bandwidth of every link. */
  slow(latency: number, bytesPerSecond: number): Effect.Effect<void> {
    return Effect.sync(() => {
      for (const link of this.#links.values()) Object.assign(link, { latency, bytesPerSecond })
    })
  }

  #listen(address: NodeAddress): Promise<void> {
    const server = createServer((socket) => this.#accept(address, socket))
    this.#servers.push(server)
    return new Promise((resolve) => server.listen(portOf(address.raft), "127.0.0.1", resolve))
  }

  /** Reads the handshake to identify the connecting node, then connects it to the target. */
  #accept(address: NodeAddress, socket: Socket): void {
    this.#track(socket)
    const decoder = new FrameDecoder(Handshake.maxHandshakeBytes)
    const buffered: Array<Buffer> = []
    const listen = (bytes: Buffer) => {
      buffered.push(bytes)
      let caller: string | undefined
      decoder.push(bytes, (_, payload) => {
        const hello = Handshake.decodeHello(payload)
        if (Result.isSuccess(hello)) caller ??= hello.success.node
        return undefined
      })
      if (caller === undefined) return
      socket.off("data", listen)
      const node = connect(portOf(address.listen), "127.0.0.1")
      this.#track(node)
      // A caller that is not a node, such as the CLI, is never cut or throttled.
      const isNode = this.#ids.includes(caller)
      const outbound = new Pipe(socket, node, isNode ? this.of(caller, address.id) : new Link())
      const inbound = new Pipe(node, socket, isNode ? this.of(address.id, caller) : new Link())
      for (const bytes of buffered) outbound.take(bytes)
      inbound.flow()
    }
    socket.on("data", listen)
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket)
    socket.setNoDelay(true)
    // Any error closes the connection.
    socket.on("error", () => {})
    socket.once("close", () => this.#sockets.delete(socket))
  }
}

const portOf = (address: string): number => Number(address.slice(address.lastIndexOf(":") + 1))
