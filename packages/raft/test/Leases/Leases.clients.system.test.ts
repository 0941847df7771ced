/** Tests holders that reach a node over TCP and over HTTP. */
import * as TcpTransport from "@effect-raft/transport/TcpTransport"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger } from "effect"
import { Leases, MemoryStorage, Raft, Replicated } from "effect-raft"
import { createServer, type Server } from "node:http"
import { freePorts } from "../../../../test/fixtures/freePorts.ts"
import { Fleet, join } from "./Fleet.ts"

const allows = ["test/Fleet.Join", "test/Fleet.alive.renew"]

const serveHttp = (raft: Raft.Raft["Service"], port: number) =>
  Effect.acquireRelease(
    Effect.callback<Server>((resume) => {
      const server = createServer(async (request, response) => {
        const answer = Replicated.handleRequest((await request.setEncoding("utf8").toArray()).join(""), { allows })
        response.end(await Effect.runPromise(Effect.provideService(answer, Raft.Raft, raft)))
      })
      server.listen(port, "127.0.0.1", () => resume(Effect.succeed(server)))
    }),
    (server) => Effect.sync(() => void server.close().closeAllConnections())
  )

it.live("clients over TCP and HTTP renew a lease, and find out when it has ended", () =>
  Effect.gen(function*() {
    const [port = 0, httpPort = 0] = yield* freePorts(2)
    const members = [{ id: "n1", address: `127.0.0.1:${port}` }]
    const node = yield* Layer.build(
      Fleet.layer({ id: "n1", bootstrap: { members }, allows }).pipe(
        Layer.provide([MemoryStorage.layer, TcpTransport.layer({ listen: `127.0.0.1:${port}` })])
      )
    )
    yield* serveHttp(Context.get(node, Raft.Raft), httpPort)
    const clients = {
      tcp: Layer.provide(Replicated.client([Fleet], { members }), TcpTransport.layerClient()),
      http: Replicated.clientHttp([Fleet], { urls: [`http://127.0.0.1:${httpPort}/`] })
    }
    for (const [key, client] of Object.entries(clients)) {
      const context = yield* Layer.build(client)
      const lease = yield* Effect.provide(join(key, 300_000), context)
      const renew = Effect.provide(Leases.hold(Fleet, "alive", lease, Effect.succeed("working")), context)
      assert.strictEqual(yield* renew, "working")
      yield* Context.get(node, Fleet).Evict({ key })
      assert.deepStrictEqual(yield* Effect.flip(renew), new Leases.Lost({ key, hasEnded: true }))
    }
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([]))))
