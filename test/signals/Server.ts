/**
 * A node behind an HTTP server, for `signals.system.test.ts`. The optional argument selects a mode:
 *
 * - `own-hangup`: the application has its own SIGHUP listener
 * - `thread`: the node runs in a worker thread, and its disk is full
 */
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Layer, Logger, Schema } from "effect"
import { MemoryNetwork, MemoryStorage, Raft, Replicated } from "effect-raft"
import { Failed, Storage, StorageError } from "effect-raft/Storage"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { createServer } from "node:http"
import { isMainThread, Worker } from "node:worker_threads"

class Counter extends Replicated.Service<Counter>()("test/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total) => [total + 1, total + 1], Total: (total) => total })
}

const layerFull = Layer.effect(
  Storage,
  Effect.map(Storage, (disk) => {
    const cause = new Error("ENOSPC: no space left on device, write")
    const full = Effect.fail(new StorageError({ reason: new Failed({ operation: "write", path: "data", cause }) }))
    return Storage.of({ ...disk, write: () => full })
  })
).pipe(Layer.provide(MemoryStorage.layer))

const nodeOn = (disk: typeof MemoryStorage.layer) =>
  Counter.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] }, exitOnFatal: true }).pipe(
    Layer.provide([disk, MemoryNetwork.layerTransport]),
    Layer.provide(MemoryNetwork.layer())
  )

let requests = 0

const route = HttpRouter.add(
  "GET",
  "/",
  Effect.gen(function*() {
    process.stdout.write(`request ${++requests}\n`)
    yield* Effect.sleep(50)
    return HttpServerResponse.text(`${yield* (yield* Counter).Total()}`.padEnd(100_000))
  })
)

const logShutdown = Layer.effectDiscard(
  Effect.addFinalizer(() => Effect.sync(() => void process.stdout.write("shut down gracefully\n")))
)

const http = createServer({ keepAliveTimeout: 3_600_000 })
http.on("listening", () => {
  const address = http.address()
  process.stdout.write(`port ${typeof address === "object" ? address?.port : address}\n`)
})

const server = HttpRouter.serve(Layer.merge(route, logShutdown), { disableLogger: true, disableListenLog: true }).pipe(
  Layer.provide([
    nodeOn(MemoryStorage.layer),
    NodeHttpServer.layer(() => http, { host: "127.0.0.1", port: 0, gracefulShutdownTimeout: "1 hour" })
  ])
)

const [, , mode] = process.argv
if (mode === "own-hangup") process.on("SIGHUP", () => process.stdout.write("reloading settings\n"))
if (mode !== "thread") Layer.launch(server).pipe(NodeRuntime.runMain({ teardown: Raft.teardown }))
else if (isMainThread) {
  new Worker(new URL(import.meta.url), { argv: ["thread"] }).on("error", () => {})
  setInterval(() => {}, 1000)
} else await Effect.runPromise(Effect.provide(Effect.never, [nodeOn(layerFull), Logger.layer([Logger.defaultLogger])]))
