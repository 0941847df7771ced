/** Serves client requests, on any node. */
import { Effect, FiberSet } from "effect"
import type { RequestError } from "effect-raft/Replicated"
import * as ErrorReply from "./ErrorReply.ts"
import type { Kv } from "./Kv.ts"
import type { Message } from "./Message.ts"
import type { Network } from "./Network.ts"
import * as Request from "./Request.ts"

export interface Options {
  readonly network: Network["Service"]
  readonly kv: Kv["Service"]
}

/** The maximum number of in-flight requests. Further requests are rejected. */
const maxInFlight = 1024

/** Serves requests until the scope closes. */
export const serve = Effect.fnUntraced(function*({ kv, network }: Options) {
  const run = yield* FiberSet.makeRuntime<never, void, never>()
  let inFlight = 0
  const onRequest = (message: Message) => {
    const request = Request.decode(message.body)
    if (request === undefined) {
      return network.reply(message, ErrorReply.make("malformedRequest", "the request has missing or invalid fields"))
    }
    if (inFlight >= maxInFlight) {
      return network.reply(message, ErrorReply.make("temporarilyUnavailable", "too many requests in flight"))
    }
    inFlight++
    const done = () => {
      inFlight--
    }
    run(
      handle(kv, request).pipe(
        Effect.map((reply) => network.reply(message, Request.encode(reply))),
        Effect.ensuring(Effect.sync(done))
      )
    )
  }
  for (const type of Request.types) yield* network.listen(type, onRequest)
})

const handle = (kv: Kv["Service"], request: Request.Request): Effect.Effect<Request.Reply> =>
  execute(kv, request).pipe(
    Effect.catch((error) => Effect.succeed(ErrorReply.ofError(error))),
    Effect.catchDefect((defect) =>
      Effect.as(
        Effect.logError("a request failed with a defect", defect),
        ErrorReply.make("crash", "unexpected error; this is a bug")
      )
    )
  )

const execute = (kv: Kv["Service"], request: Request.Request): Effect.Effect<Request.Reply, RequestError> => {
  switch (request.type) {
    case "read":
      return Effect.map(kv.Read(request), (value) => value === null ? missing : { type: "read_ok", value })
    case "write":
      return Effect.as(kv.Write(request), { type: "write_ok" })
    case "cas":
      return Effect.map(kv.Cas(request), (swap) => {
        switch (swap._tag) {
          case "Swapped":
            return { type: "cas_ok" }
          case "Missing":
            return missing
          case "Mismatch":
            return ErrorReply.make("preconditionFailed", `the value is ${swap.actual}`)
        }
      })
  }
}

const missing = ErrorReply.make("keyDoesNotExist", "the key does not exist")
