/** The HTTP route that serves the database to remote clients. */
import * as ByteSize from "effect/ByteSize"
import * as Effect from "effect/Effect"
import { HttpIncomingMessage, HttpRouter, HttpServerRequest, HttpServerResponse } from "effect/http"
import * as Layer from "effect/Layer"
import { SqlClient } from "effect/sql"
import type { Backend } from "../client/backend.ts"
import { tooLarge } from "../client/errors.ts"
import { type Allowed, rejectionOf } from "./authorization.ts"
import { maxRequestBytes, maxResponseBytes, requestCodec, responseCodec } from "./messages.ts"
import * as Server from "./server.ts"

export interface Options {
  /**
   * The authorization policy: a list of statement kinds such as `["read"]`, or a predicate that is called for each
   * statement. An effect is evaluated per request, so it can identify the caller. Default: any SQL is allowed.
   */
  readonly allows?: Allowed | Effect.Effect<Allowed, never, HttpServerRequest.HttpServerRequest> | undefined
}

/** The backend of each member's `SqlClient`. */
export const backends = new WeakMap<object, Backend>()

const reject = (status: number, text: string) => Effect.succeed(HttpServerResponse.text(text, { status }))

const decoded = (bytes: ArrayBuffer) => {
  try {
    return requestCodec.decode(new Uint8Array(bytes))
  } catch {
    return undefined
  }
}

const handleRequest = Effect.fnUntraced(function*({ handle }: Server.Server, { allows }: Options) {
  const request = yield* HttpServerRequest.HttpServerRequest
  // Browsers send an Origin header. Reject them, so that a web page cannot run SQL on behalf of its visitors.
  if (request.headers["origin"] !== undefined) return yield* reject(403, "browser clients cannot use this route")
  if (request.headers["content-type"] !== "application/octet-stream") {
    return yield* reject(415, "this route is for Sql.layerHttp")
  }
  const body = Effect.provideService(
    request.arrayBuffer,
    HttpIncomingMessage.MaxBodySize,
    ByteSize.bytes(maxRequestBytes)
  )
  const bytes = yield* Effect.option(body)
  if (bytes._tag === "None") return yield* reject(413, `the request exceeds the maximum of ${maxRequestBytes} bytes`)
  const message = decoded(bytes.value)
  if (message === undefined) {
    return yield* reject(400, "the request is from an incompatible version of @effect-raft/sql")
  }
  const allowed = Effect.isEffect(allows) ? yield* allows : allows
  const rejection = allowed && rejectionOf(allowed, message.head, message.items)
  const reply = rejection === undefined
    ? yield* handle(message.head, message.items)
    : { head: { _tag: "Done" as const, refusal: rejection }, items: [] }
  const written = responseCodec.encode(reply.head, reply.items)
  const isTooLarge = written.length > maxResponseBytes && message.head._tag !== "Commit"
  const reason = `the result exceeds ${maxResponseBytes} bytes: use sql.stream or LIMIT`
  return HttpServerResponse.uint8Array(
    isTooLarge ? responseCodec.encode({ _tag: "Done", refusal: tooLarge(reason).rejection }, []) : written
  )
})

export const layer = (path: HttpRouter.PathInput, options: Options) =>
  Layer.unwrap(Effect.gen(function*() {
    const backend = backends.get(yield* SqlClient.SqlClient)
    if (backend === undefined) return yield* Effect.die(new Error("Sql.route needs the SqlClient of Sql.layer"))
    const server = yield* Server.make(backend)
    return HttpRouter.add("POST", path, handleRequest(server, options))
  }))
