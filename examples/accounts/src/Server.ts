/** The HTTP server. At shutdown it finishes open requests, but does not wait for streams or idle connections. */
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import { Config, Context, Effect, Latch, Layer, Schedule } from "effect"
import * as Environment from "effect-raft/Environment"
import { createServer } from "node:http"

/** A latch that opens when shutdown starts. Streaming responses must then end, and their clients reconnect. */
export class Stopping extends Context.Service<Stopping, Latch.Latch>()("accounts/Stopping") {}

export const layer = Layer.unwrap(Effect.gen(function*() {
  const server = createServer()
  const stopping = yield* Latch.make()
  // `server.close()` closes only the connections that are idle at that moment. This loop closes the rest as they become
  // idle.
  const closeIdle = Effect.repeat(Effect.sync(() => server.closeIdleConnections()), Schedule.spaced(50))
  yield* Effect.forkScoped(stopping.whenOpen(closeIdle))
  const http = NodeHttpServer.layerConfig(() => server, {
    host: Environment.setting("HOST", Environment.text),
    port: Environment.setting("PORT", Environment.port),
    gracefulShutdownTimeout: Config.succeed("5 seconds")
  })
  return Layer.merge(http, Layer.succeed(Stopping, stopping))
}))

/** Opens `Stopping` at shutdown. Make this layer depend on `HttpRouter.serve`, so that the latch opens first. */
export const signalsStop = Layer.effectDiscard(Stopping.use((stopping) => Effect.addFinalizer(() => stopping.open)))
