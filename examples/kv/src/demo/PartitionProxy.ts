/**
 * A TCP proxy between the demo's nodes, which can partition a node from the others.
 *
 * Each node listens on a Unix socket, and the proxy listens on the node's Raft address. The handshake identifies the
 * node that opened a connection.
 */
import type { Address } from "@effect-raft/transport/Address"
import { FrameDecoder } from "@effect-raft/transport/Frame"
import * as Handshake from "@effect-raft/transport/Handshake"
import { Effect, Result, type Scope } from "effect"
import type { Buffer } from "node:buffer"
import { connect, createServer, type Server, type Socket } from "node:net"
import { ListenError, print } from "../Listener.ts"

export interface Endpoint {
  readonly id: string
  /** The node's Raft address, on which the proxy listens. */
  readonly address: Address
  /** The Unix socket on which the node listens. */
  readonly file: string
}

/** A proxied connection. It is closed when either of its nodes is partitioned. */
interface Link {
  readonly ids: ReadonlyArray<string>
  readonly sockets: ReadonlyArray<Socket>
}

const maxConnections = 64

/** In milliseconds. */
const handshakeTimeout = 5000

export class PartitionProxy {
  readonly #cut = new Set<string>()
  readonly #links = new Set<Link>()
  readonly #sockets = new Set<Socket>()

  isCut(id: string): boolean {
    return this.#cut.has(id)
  }

  cut(id: string): void {
    this.#cut.add(id)
    for (const { ids, sockets } of this.#links) {
      if (ids.includes(id)) { for (const socket of sockets) socket.destroy() }
    }
  }

  heal(id: string): void {
    this.#cut.delete(id)
  }

  /** Proxies a node's address until the scope closes. */
  listen(endpoint: Endpoint): Effect.Effect<void, ListenError, Scope.Scope> {
    const open = Effect.callback<Server, ListenError>((resume) => {
      const server = createServer((socket) => this.#accept(endpoint, socket))
      server.maxConnections = maxConnections
      server.once("error", (cause) => resume(Effect.fail(new ListenError({ address: print(endpoint.address), cause }))))
      server.listen(endpoint.address, () => resume(Effect.succeed(server)))
    })
    const close = (server: Server) =>
      Effect.sync(() => {
        server.close()
        for (const socket of this.#sockets) socket.destroy()
      })
    return Effect.asVoid(Effect.acquireRelease(open, close))
  }

  /** Buffers a new connection until the handshake identifies the caller. */
  #accept(endpoint: Endpoint, caller: Socket): void {
    this.#track(caller)
    caller.setTimeout(handshakeTimeout, () => caller.destroy())
    const decoder = new FrameDecoder(Handshake.maxHandshakeBytes)
    const buffered: Array<Buffer> = []
    const onHello = (from: string) => {
      caller.setTimeout(0)
      caller.off("data", listen)
      this.#join(from, caller, endpoint, buffered)
    }
    const listen = (bytes: Buffer) => {
      buffered.push(bytes)
      const error = decoder.push(bytes, (_, payload) => {
        const hello = Handshake.decodeHello(payload)
        if (Result.isSuccess(hello)) onHello(hello.success.node)
        return Result.isSuccess(hello) ? undefined : hello.failure
      })
      // The caller is not using the Raft wire protocol.
      if (error !== undefined) caller.destroy()
    }
    caller.on("data", listen)
  }

  /** Connects two nodes, unless either is partitioned. */
  #join(from: string, caller: Socket, { file, id }: Endpoint, buffered: ReadonlyArray<Buffer>): void {
    if (this.#cut.has(from) || this.#cut.has(id)) return void caller.destroy()
    const node = connect(file)
    this.#track(node)
    const link = { ids: [from, id], sockets: [caller, node] }
    this.#links.add(link)
    caller.once("close", () => node.destroy())
    node.once("close", () => {
      caller.destroy()
      this.#links.delete(link)
    })
    for (const chunk of buffered) node.write(chunk)
    caller.pipe(node).pipe(caller)
  }

  #track(socket: Socket): void {
    this.#sockets.add(socket)
    socket.setNoDelay(true)
    // Any error closes the socket, and the nodes reconnect.
    socket.on("error", () => {})
    socket.once("close", () => this.#sockets.delete(socket))
  }
}
