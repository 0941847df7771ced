/** A replicated counter whose HTTP port also carries the Raft traffic. */
import { RaftNode } from "@effect-raft/node"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Config, Effect, Layer, Semaphore } from "effect"
import { Logging, Raft } from "effect-raft"
import * as Environment from "effect-raft/Environment"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { createServer, type Server } from "node:http"
import { Visits } from "./Visits.ts"
import * as WebSocketTransport from "./WebSocketTransport.ts"

const node = RaftNode.serve([Visits.layer])

const routes = HttpRouter.add(
  "POST",
  "/visits",
  Effect.gen(function*() {
    const visits = yield* Visits
    return HttpServerResponse.text(`${yield* visits.Add({ amount: 1 })}\n`)
  })
)

const maxRequests = 1024

/** Unlike `HttpRouter.serve`, this leaves upgrade requests to the transport, and keeps the port open when it ends. */
const serveRoutes = Effect.fnUntraced(function*(server: Server) {
  const running = yield* Semaphore.make(maxRequests)
  const app = running.withPermit(yield* HttpRouter.toHttpEffect(routes))
  const handler = yield* NodeHttpServer.makeHandler(app, { scope: yield* Effect.scope })
  const drain = Effect.timeoutOption(running.take(maxRequests), "5 seconds")
  yield* Effect.acquireRelease(
    Effect.sync(() => server.on("request", handler)),
    () => Effect.andThen(Effect.sync(() => server.off("request", handler)), drain)
  )
})

/** The port opens before the node starts and closes after it has stopped. Without routes, it responds with 503. */
const main = Effect.gen(function*() {
  const id = yield* Environment.setting("RAFT_ID", Environment.text)
  const secret = yield* Environment.setting("APP_SECRET", Environment.secret)
  const host = yield* Config.withDefault(Environment.setting("APP_HOST", Environment.text), "127.0.0.1")
  const port = yield* Environment.setting("APP_PORT", Environment.port)
  const server = createServer({ shouldUpgradeCallback: WebSocketTransport.shouldUpgrade })
  yield* NodeHttpServer.make(() => server, { host, port })
  yield* Effect.addFinalizer(() => Effect.sync(() => server.closeAllConnections()))

  return yield* Layer.effectDiscard(serveRoutes(server)).pipe(
    Layer.provide(node),
    Layer.provide([RaftNode.layerFiles, WebSocketTransport.layer({ server, secret })]),
    Layer.provide(RaftNode.layerSettings({ directory: `.data/${id}` })),
    Layer.launch
  )
})

// Keep serving if the reader of the log exits, also as a sole node.
for (const output of [process.stdout, process.stderr]) output.on("error", () => {})

main.pipe(Effect.scoped, Logging.provide(), NodeRuntime.runMain({ teardown: Raft.teardown }))
