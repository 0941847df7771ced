/** The HTTP server. At shutdown it finishes open requests, but does not wait for feeds. */
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import { ByteSize, Config, Context, Effect, Latch, Layer } from "effect"
import { HttpServerRequest } from "effect/http"
import { createServer } from "node:http"

/** A latch that opens when shutdown starts. */
export class Stopping extends Context.Service<Stopping, Latch.Latch>()("auctions/Stopping") {
  static readonly layer = Layer.effect(Stopping, Latch.make())
}

/** Opens `Stopping` at shutdown. Make this layer depend on `HttpRouter.serve`, so that the latch opens first. */
export const signalsStop = Layer.effectDiscard(Stopping.use((stopping) => Effect.addFinalizer(() => stopping.open)))

export const layer = Layer.mergeAll(
  NodeHttpServer.layerConfig(createServer, {
    host: Config.withDefault(Config.String("HOST"), "127.0.0.1"),
    port: Config.Port("PORT"),
    gracefulShutdownTimeout: Config.succeed("2 seconds")
  }),
  Layer.succeed(HttpServerRequest.MaxBodySize, ByteSize.kibibytes(16)),
  Stopping.layer
)
