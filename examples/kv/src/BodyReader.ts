/**
 * Reads request bodies, with a size limit per body and a total limit across concurrent requests.
 *
 * An oversized body is rejected up front if it has a `Content-Length`, and otherwise when it exceeds the limit. The
 * server then drains the rest of the body. If it closed the connection mid-upload, the client could miss the response.
 */
import { Deferred, Effect } from "effect"
import { Buffer, isUtf8 } from "node:buffer"
import type { IncomingMessage, ServerResponse } from "node:http"
import * as Reply from "./Reply.ts"

/** A request and its response. */
export interface Exchange {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  /** Fails if the connection is still open but the rest of the request will not arrive. */
  readonly broken: Deferred.Deferred<never, Reply.Rejection>
}

const reject = (reply: Reply.Reply) => new Reply.Rejection({ reply })

/** Never sent, because the client has disconnected. */
const disconnected = reject(Reply.badRequest("the connection was closed"))

export class BodyReader {
  readonly #maxBytes: number
  #bytes = 0

  /** `maxBytes` limits the total size of the bodies being read concurrently. */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  /** Reads the body as a string. It must be valid UTF-8 of at most `maxBytes`. */
  read({ broken, request, response }: Exchange, maxBytes: number): Effect.Effect<string, Reply.Rejection> {
    return Effect.suspend(() => {
      const contentLength = Number(request.headers["content-length"])
      if (contentLength > maxBytes) return Effect.fail(reject(Reply.tooLarge("the body", maxBytes)))
      // HTTP/1.0 clients must not get a 100 Continue, even if they send `Expect`.
      if (request.headers.expect !== undefined && request.httpVersion !== "1.0") response.writeContinue()
      // Fast path: most bodies are small and arrive together with the headers.
      if (request.readableLength === contentLength) return decode(request.read(contentLength) ?? Buffer.alloc(0))
      if (request.destroyed) return Effect.fail(disconnected)
      return Effect.raceFirst(this.#collect(request, maxBytes), Deferred.await(broken))
    })
  }

  #collect(request: IncomingMessage, maxBytes: number): Effect.Effect<string, Reply.Rejection> {
    return Effect.callback((resume) => {
      const chunks: Array<Buffer> = []
      let size = 0
      const release = () => {
        this.#bytes -= size
        size = 0
        // Without a listener, Node discards the rest of the body.
        request.off("data", onData).off("end", onEnd).off("close", onClose)
      }
      const end = (result: Effect.Effect<string, Reply.Rejection>) => {
        release()
        resume(result)
      }
      const onData = (chunk: Buffer) => {
        size += chunk.length
        this.#bytes += chunk.length
        if (size > maxBytes) return end(Effect.fail(reject(Reply.tooLarge("the body", maxBytes))))
        if (this.#bytes > this.#maxBytes) return end(Effect.fail(reject(Reply.busy(0))))
        chunks.push(chunk)
      }
      const onEnd = () => end(decode(Buffer.concat(chunks)))
      const onClose = () => end(Effect.fail(disconnected))
      request.on("data", onData).on("end", onEnd).on("close", onClose)
      return Effect.sync(release)
    })
  }
}

const decode = (body: Buffer): Effect.Effect<string, Reply.Rejection> =>
  isUtf8(body)
    ? Effect.succeed(body.toString("utf8"))
    : Effect.fail(reject(Reply.badRequest("the body is not UTF-8")))
