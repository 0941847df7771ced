/**
 * The HTTP/1 servers of this process and their open responses. When a server closes, each response gets time to
 * finish, and its connection is then closed instead of kept alive.
 *
 * A server is found at its first request, through a diagnostics channel of Node. Other runtimes may report none.
 */
import * as Effect from "effect/Effect"
import type { Fiber } from "effect/Fiber"
import { builtinModule } from "../internal/primitives/builtinModule.ts"
import * as PackageCopies from "./PackageCopies.ts"
import * as ShutdownTimeouts from "./ShutdownTimeouts.ts"

interface Closable {
  once(event: "close", listener: () => void): unknown
}

interface Server extends Closable {
  readonly listening: boolean
  close(): unknown
  closeIdleConnections?(): void
}

interface Socket extends Closable {
  readonly writableLength: number
}

interface Response extends Closable {
  readonly headersSent: boolean
  readonly writableEnded: boolean
  setHeader(name: string, value: string): unknown
}

interface RequestStart {
  readonly server: Server
  readonly socket: Socket
  readonly response: Response
}

type Channels = Record<"subscribe" | "unsubscribe", (name: string, listener: (event: RequestStart) => void) => void>

declare const process: object

const channels = () => builtinModule<Channels>("node:diagnostics_channel")

const channel = "http.server.request.start"

/** An event stream never ends, and its client reconnects. `getHeader` would miss the headers of `writeHead`. */
const isEventStream = (response: Response): boolean =>
  /^content-type: *text\/event-stream/im.test(String(Reflect.get(response, "_header")))

/** The connections of one server. */
class Connections {
  /** The last response of each connection, while it is open. A pipelined response may never emit `close`. */
  private readonly responses = new Map<Socket, Response | undefined>()
  private readonly server: Server
  /** The timer that limits a deferred `closeIdleConnections`, because a client may have stopped reading. */
  private deferral: Fiber<void> | undefined

  constructor(server: Server) {
    this.server = server
    const closeIdle = server.closeIdleConnections?.bind(server)
    const closeNow = () => {
      this.deferral = undefined
      closeIdle?.()
    }
    // Node counts a connection as idle after `response.end`, even with megabytes unsent. `server.close` calls this
    // method, and would cut off that download.
    server.closeIdleConnections = () => {
      if (this.isSending) {
        this.deferral ??= Effect.runFork(Effect.delay(Effect.sync(closeNow), ShutdownTimeouts.drainTimeout()))
      } else {
        this.deferral?.interruptUnsafe()
        closeNow()
      }
    }
  }

  get openRequests(): number {
    return [...this.responses.values()].filter((response) => response !== undefined && !isEventStream(response)).length
  }

  add(socket: Socket, response: Response): void {
    if (!this.server.listening && !response.headersSent) response.setHeader("connection", "close")
    if (!this.responses.has(socket)) {
      socket.once("close", () => {
        const wasOpen = this.responses.get(socket) !== undefined
        this.responses.delete(socket)
        if (wasOpen) this.onResponseEnd()
      })
    }
    this.responses.set(socket, response)
    response.once("close", () => {
      if (this.responses.get(socket) !== response) return
      this.responses.set(socket, undefined)
      this.onResponseEnd()
    })
  }

  private get isSending(): boolean {
    for (const [socket, response] of this.responses) {
      if (response?.writableEnded && socket.writableLength > 0) return true
    }
    return false
  }

  private onResponseEnd(): void {
    if (this.deferral !== undefined || !this.server.listening) this.server.closeIdleConnections?.()
  }
}

const connectionsOf = (server: Server) => PackageCopies.stateOf(server, "connections", () => new Connections(server))

export class HttpServers {
  private readonly servers = new Set<Server>()
  private watchers = 0

  /** Watches the requests until each caller has called `unwatch`. */
  watch(): void {
    if (++this.watchers > 1) return
    channels()?.subscribe(channel, this.onRequest)
  }

  unwatch(): void {
    if (--this.watchers > 0) return
    channels()?.unsubscribe(channel, this.onRequest)
  }

  /** Refuses new connections. */
  close(): void {
    for (const server of this.servers) if (server.listening) server.close()
  }

  /** The number of requests that are worth waiting for, which excludes event streams and WebSockets. */
  get openRequests(): number {
    return [...this.servers].reduce((sum, server) => sum + connectionsOf(server).openRequests, 0)
  }

  private readonly onRequest = ({ response, server, socket }: RequestStart): void => {
    if (!this.servers.has(server)) server.once("close", () => this.servers.delete(server))
    this.servers.add(server)
    connectionsOf(server).add(socket, response)
  }
}

export const ofProcess = (): HttpServers => PackageCopies.stateOf(process, "httpServers", () => new HttpServers())
