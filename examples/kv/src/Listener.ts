/**
 * Adapts Node's HTTP server to an Effect request handler.
 *
 * `listen` binds the address before the node starts. This detects a port conflict before any disk write, and lets the
 * node advertise the bound port. Until `serve` is called, every request gets a 503.
 *
 * When the scope closes, the server stops accepting requests, gives those in flight one second to finish, and closes
 * all connections.
 */
import { type Address, isLocal } from "@effect-raft/transport/Address"
import { Data, Deferred, Effect, Exit, FiberSet, type Scope, Stream } from "effect"
import { Buffer } from "node:buffer"
import * as Http from "node:http"
import type { Exchange } from "./BodyReader.ts"
import * as Capacity from "./Capacity.ts"
import { ConnectionCloser } from "./ConnectionCloser.ts"
import * as Reply from "./Reply.ts"

/** The server cannot listen on the address. */
export class ListenError extends Data.TaggedError("ListenError")<{
  readonly address: string
  readonly cause: Error
}> {
  override get message() {
    const isUsed = "code" in this.cause && this.cause.code === "EADDRINUSE"
    return isUsed ? `${this.address} is in use` : `cannot listen on ${this.address}: ${this.cause.message}`
  }
}

type Handler = (exchange: Exchange) => Effect.Effect<Reply.Reply>

export interface Listener {
  /** The requested host, with the port that was bound. */
  readonly address: string
  /** Serves requests until the scope closes. */
  readonly serve: (handler: Handler) => Effect.Effect<void, never, Scope.Scope>
}

/** Client timeouts, in milliseconds. */
export interface Timeouts {
  /** The timeout for receiving a whole request. */
  readonly request: number
  /** The timeout for receiving the request headers. */
  readonly head: number
  /** The timeout for a client that has stopped reading its response. */
  readonly reader: number
}

const defaultTimeouts: Timeouts = { request: 60_000, head: 10_000, reader: 60_000 }

/**
 * The header size limit. It is far above the key size limit, so that a URL with an oversized key gets an error about
 * the key.
 */
const maxHeaderSize = 64 * 1024

/** How long in-flight requests have to finish at shutdown. */
const grace = "1 second"

/** Listens on the address until the scope closes. */
export const listen = (
  at: Address,
  timeouts: Timeouts = defaultTimeouts
): Effect.Effect<Listener, ListenError, Scope.Scope> =>
  Effect.gen(function*() {
    const server = yield* Effect.acquireRelease(open(at, timeouts), close)
    const closer = new ConnectionCloser(yield* FiberSet.makeRuntime<never, void, never>(), maxHeaderSize)
    for (const name of requestEvents) {
      server.on(name, (_, response) => write(response, Reply.busy(1000), true))
    }
    server.on("clientError", (error: NodeJS.ErrnoException, socket) => closer.end(error, socket))
    const bound = server.address()
    // Debian, for example, resolves the machine's own name to 127.0.1.1.
    if (typeof bound === "object" && bound !== null && !isLocal(at) && isLocal({ host: bound.address, port: 0 })) {
      yield* Effect.logWarning(
        `only this machine can reach http://${print(at)}, which resolves to ${bound.address} here: `
          + `use --http 0.0.0.0:${at.port}`
      )
    }
    return { address: addressOf(at, server), serve: (handler) => serve({ server, closer, timeouts }, handler) }
  })

/** Node emits separate events for requests with an `Expect` header. */
const requestEvents = ["request", "checkContinue", "checkExpectation"] as const

const open = (at: Address, { head, request }: Timeouts) =>
  Effect.callback<Http.Server, ListenError>((resume) => {
    const server = Http.createServer({
      maxHeaderSize,
      requestTimeout: request,
      headersTimeout: head,
      // How often Node checks for requests that have timed out.
      connectionsCheckingInterval: Math.min(head, request) / 2,
      keepAliveTimeout: 30_000,
      requireHostHeader: false
    })
    server.maxConnections = Capacity.ofProcess()
    server.once("error", (cause) => resume(Effect.fail(new ListenError({ address: print(at), cause }))))
    server.listen({ ...at, exclusive: true }, () => {
      // Later errors, such as too many open files, are transient and must not crash the process.
      server.on("error", () => {})
      resume(Effect.succeed(server))
    })
  })

export const print = ({ host, port }: Address) => host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`

const addressOf = ({ host, port }: Address, server: Http.Server): string => {
  const address = server.address()
  return print({ host, port: typeof address === "object" && address !== null ? address.port : port })
}

const close = (server: Http.Server) =>
  Effect.callback<void>((resume) => {
    server.close(() => resume(Effect.void))
    server.closeAllConnections()
  })

interface ServerContext {
  readonly server: Http.Server
  readonly closer: ConnectionCloser
  readonly timeouts: Timeouts
}

const serve = Effect.fnUntraced(function*({ closer, server, timeouts }: ServerContext, handler: Handler) {
  const streaming = new Set<Http.ServerResponse>()
  const run = yield* FiberSet.makeRuntime<never, void, never>()
  const respond = (exchange: Exchange) =>
    Effect.flatMap(handler(exchange), (reply) => {
      const { broken, request, response } = exchange
      if (typeof reply.body !== "string") return stream(response, reply, reply.body, { streaming, timeouts })
      if (Deferred.isDoneUnsafe(broken)) closer.sendFinal(request.socket, reply)
      else write(response, reply, !server.listening)
      setReadTimeout(response, timeouts)
      return Effect.void
    })
  const finish = Effect.callback<void>((resume) => {
    server.close(() => resume(Effect.void))
    for (const response of streaming) response.destroy()
  })
  yield* Effect.addFinalizer(() => Effect.asVoid(Effect.timeoutOption(Effect.interruptible(finish), grace)))
  for (const name of requestEvents) {
    server.removeAllListeners(name)
    server.on(name, (request, response) => {
      const exchange: Exchange = { request, response, broken: Deferred.makeUnsafe() }
      const dispatch = () => void run(respond(exchange))
      const before = closer.track(exchange)
      // Pipelined requests run in order, so that each observes the effects of the previous one.
      if (before !== undefined) before.response.once("close", dispatch)
      // Body bytes may have arrived with the headers. Wait one microtask, so that Node buffers them first.
      else void Promise.resolve().then(dispatch)
    })
  }
})

/** Sends a response with a string body. */
const write = (response: Http.ServerResponse, { body, headers, status }: Reply.Reply, isLast: boolean): void => {
  const text = typeof body === "string" ? body : ""
  const closeHeader = isLast ? { Connection: "close" } : {}
  // In a 304, `Content-Length` would have to be the length of the value (RFC 9110, §8.6).
  const length = status === 304 ? {} : { "Content-Length": Buffer.byteLength(text) }
  response.writeHead(status, { ...headers, ...closeHeader, ...length })
  response.end(text)
}

/** Disconnects a client that reads none of its pending data before the timeout. */
const setReadTimeout = ({ socket, writableLength }: Http.ServerResponse, { reader }: Timeouts): void => {
  if (writableLength > 0) socket?.setTimeout(reader)
}

/** Sends a streaming response with backpressure, until the stream ends or the client disconnects. */
const stream = (
  response: Http.ServerResponse,
  { headers, status }: Reply.Reply,
  body: Stream.Stream<string>,
  { streaming, timeouts }: { readonly streaming: Set<Http.ServerResponse>; readonly timeouts: Timeouts }
) => {
  if (response.destroyed) return Effect.void
  if (response.req.method === "HEAD") {
    response.writeHead(status, headers).end()
    return Effect.void
  }
  const disconnected = Effect.callback<void>((resume) => void response.once("close", () => resume(Effect.void)))
  const send = (chunk: string) =>
    Effect.callback<void>((resume) => {
      if (response.write(chunk)) return resume(Effect.void)
      setReadTimeout(response, timeouts)
      response.once("drain", () => resume(Effect.void))
    })
  streaming.add(response)
  response.writeHead(status, headers)
  return Effect.onExit(Effect.raceFirst(Stream.runForEach(body, send), disconnected), (exit) =>
    Effect.sync(() => {
      streaming.delete(response)
      // After a failure the body is truncated. A normal end would make it look complete.
      if (Exit.isSuccess(exit)) response.end()
      else response.destroy()
    }))
}
