/** The open requests of the process's HTTP servers, for a shutdown in which the application closes no server itself. */
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import { subscribe, unsubscribe } from "node:diagnostics_channel"
import { EventEmitter } from "node:events"
import { Server } from "node:net"

const channel = "http.server.request.start"

const pollMillis = 10

/** An event stream never ends, and its client reconnects. `getHeader` would miss the headers of `writeHead`. */
const isEventStream = (response: EventEmitter): boolean =>
  /^content-type: *text\/event-stream/im.test(String(Reflect.get(response, "_header")))

export class HttpRequests {
  private readonly servers = new Set<Server>()
  private readonly responses = new Set<EventEmitter>()

  watch(): void {
    subscribe(channel, this.onRequest)
  }

  unwatch(): void {
    unsubscribe(channel, this.onRequest)
  }

  /** Refuses new connections, and waits for the responses. A server's own `close` would also wait for WebSockets. */
  readonly drain: Effect.Effect<void> = Effect.suspend(() => {
    for (const server of this.servers) if (server.listening) server.close()
    return [...this.responses].every(isEventStream) ? Effect.void : Effect.delay(this.drain, pollMillis)
  })

  private readonly onRequest = (event: unknown): void => {
    if (!Predicate.isObject(event)) return
    const { response, server } = event
    if (!(server instanceof Server && response instanceof EventEmitter)) return
    if (!this.servers.has(server)) this.servers.add(server.once("close", () => this.servers.delete(server)))
    this.responses.add(response.once("close", () => this.responses.delete(response)))
  }
}
