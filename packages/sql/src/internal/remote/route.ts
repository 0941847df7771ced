/** The route by which programs outside of the cluster use the database. */
import * as ByteSize from "effect/ByteSize"
import * as Effect from "effect/Effect"
import { HttpIncomingMessage, HttpRouter, HttpServerRequest, HttpServerResponse } from "effect/http"
import * as Layer from "effect/Layer"
import { SqlClient } from "effect/sql"
import type { Backend } from "../client/backend.ts"
import { tooLarge } from "../client/errors.ts"
import { type Allowed, refusalOf } from "./authorization.ts"
import { answers, mostAnswered, mostAsked, questions } from "./messages.ts"
import * as Server from "./server.ts"

export interface Options {
  /**
   * What programs may do: `["read"]` for those that only read, or a function that decides for each statement. An effect
   * is evaluated for each request, so it can find out who asks. Without this option a program may run any SQL.
   */
  readonly allows?: Allowed | Effect.Effect<Allowed, never, HttpServerRequest.HttpServerRequest> | undefined
}

/** How the clients of members reach their databases. */
export const accesses = new WeakMap<object, Backend>()

const refuse = (status: number, text: string) => Effect.succeed(HttpServerResponse.text(text, { status }))

const decoded = (bytes: ArrayBuffer) => {
  try {
    return questions.decode(new Uint8Array(bytes))
  } catch {
    return undefined
  }
}

const answer = Effect.fnUntraced(function*({ answer }: Server.Server, { allows }: Options) {
  const request = yield* HttpServerRequest.HttpServerRequest
  // Browsers name the page that sends a request. No page may run SQL in the name of its visitors.
  if (request.headers["origin"] !== undefined) return yield* refuse(403, "pages cannot use this route")
  if (request.headers["content-type"] !== "application/octet-stream") {
    return yield* refuse(415, "this route is for Sql.layerHttp")
  }
  const body = Effect.provideService(request.arrayBuffer, HttpIncomingMessage.MaxBodySize, ByteSize.bytes(mostAsked))
  const bytes = yield* Effect.option(body)
  if (bytes._tag === "None") return yield* refuse(413, `a request has at most ${mostAsked} bytes`)
  const asked = decoded(bytes.value)
  if (asked === undefined) return yield* refuse(400, "another release of @effect-raft/sql has written the request")
  const allowed = Effect.isEffect(allows) ? yield* allows : allows
  const refusal = allowed && refusalOf(allowed, asked.head, asked.items)
  const reply = refusal === undefined
    ? yield* answer(asked.head, asked.items)
    : { head: { _tag: "Done" as const, refusal }, items: [] }
  const written = answers.encode(reply.head, reply.items)
  const isTooLarge = written.length > mostAnswered && asked.head._tag !== "Commit"
  const most = `the answer has more than ${mostAnswered} bytes: use sql.stream or LIMIT`
  return HttpServerResponse.uint8Array(
    isTooLarge ? answers.encode({ _tag: "Done", ...tooLarge(most) }, []) : written
  )
})

export const layer = (path: HttpRouter.PathInput, options: Options) =>
  Layer.unwrap(Effect.gen(function*() {
    const access = accesses.get(yield* SqlClient.SqlClient)
    if (access === undefined) return yield* Effect.die(new Error("Sql.route needs the SqlClient of Sql.layer"))
    const server = yield* Server.make(access)
    return HttpRouter.add("POST", path, answer(server, options))
  }))
