/**
 * Closes connections with a broken request: the client disconnected, stalled, or sent invalid HTTP.
 *
 * A client that is still connected gets an error response, and then a few seconds to close the connection (a lingering
 * close). An immediate close by the server could discard the response.
 */
import { Deferred, Effect, type Fiber } from "effect"
import { Buffer } from "node:buffer"
import * as Http from "node:http"
import type { Duplex } from "node:stream"
import type { Exchange } from "./BodyReader.ts"
import * as Reply from "./Reply.ts"

/** How long a client has to close the connection after the error response. */
const grace = "5 seconds"

type Run = (effect: Effect.Effect<void>) => Fiber.Fiber<void>

const isFinished = ({ response }: Exchange): boolean => response.writableFinished || response.destroyed

/** Node's parser reports a disconnect in the middle of a request with these codes. */
const isDisconnect = (code: string | undefined): boolean => code === "ECONNRESET" || code === "HPE_INVALID_EOF_STATE"

const responseFor = (code: string | undefined, maxHeaderSize: number): Reply.Reply => {
  if (code === "HPE_HEADER_OVERFLOW") return Reply.tooLarge("the request header", maxHeaderSize)
  return code === "ERR_HTTP_REQUEST_TIMEOUT" ? Reply.tooSlow : Reply.badRequest("invalid HTTP request")
}

export class ConnectionCloser {
  readonly #run: Run
  readonly #maxHeaderSize: number
  /** The latest request on each connection. */
  readonly #newest = new WeakMap<Duplex, Exchange>()

  constructor(run: Run, maxHeaderSize: number) {
    this.#run = run
    this.#maxHeaderSize = maxHeaderSize
  }

  /** Records a new request. Returns the previous request on the same connection if it is still in flight. */
  track(exchange: Exchange): Exchange | undefined {
    const { socket } = exchange.request
    const before = this.#newest.get(socket)
    this.#newest.set(socket, exchange)
    return before === undefined || isFinished(before) ? undefined : before
  }

  /** Closes a connection after a `clientError`. Complete requests get their responses first. */
  end({ code }: NodeJS.ErrnoException, socket: Duplex): void {
    const newest = this.#newest.get(socket)
    const reply = responseFor(code, this.#maxHeaderSize)
    if (newest === undefined || (newest.request.complete && isFinished(newest))) return this.sendFinal(socket, reply)
    // No response is needed. Closing the socket cancels all work for this connection.
    if (isDisconnect(code) || isFinished(newest)) return void socket.destroy()
    if (newest.request.complete) return void newest.response.once("close", () => this.sendFinal(socket, reply))
    // The rest of this request will not arrive. Fail the handler's body read, and let the handler respond.
    Deferred.doneUnsafe(newest.broken, Effect.fail(new Reply.Rejection({ reply })))
    newest.response.once("close", () => socket.destroy())
  }

  /** Sends the final response on a connection. */
  sendFinal(socket: Duplex, { body, status }: Reply.Reply): void {
    if (!socket.writable || typeof body !== "string") return void socket.destroy()
    const head = [
      `HTTP/1.1 ${status} ${Http.STATUS_CODES[status]}`,
      "Content-Type: application/json",
      "Connection: close"
    ]
    socket.end([...head, `Content-Length: ${Buffer.byteLength(body)}`, "", body].join("\r\n"))
    // Drains whatever the client is still sending.
    socket.resume()
    const closed = Effect.callback<void>((resume) => void socket.once("close", () => resume(Effect.void)))
    this.#run(Effect.andThen(Effect.timeoutOption(closed, grace), Effect.sync(() => void socket.destroy())))
  }
}
