/** Tests remote clients on links that are slow or fail silently. */
import { TcpTransport } from "@effect-raft/transport"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schedule, Schema, Stream } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Replicated from "effect-raft/Replicated"
import { connect, createServer, type Server, type Socket } from "node:net"
import { eventually } from "../../../test/fixtures/eventually.ts"
import { freePort } from "./freePort.ts"

class Page extends Replicated.Service<Page>()("app/Page", {
  state: Schema.String,
  commands: { Put: Replicated.command({ payload: { text: Schema.String }, success: Schema.Int }) },
  queries: { Get: Replicated.query({ success: Schema.String }), Size: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Page.toLayer("", {
    Put: (_, { text }) => [text, text.length],
    Get: (text) => text,
    Size: (text) => text.length
  })
}

/** A proxy to `port`, limited to `up` and `down` bytes per millisecond. After `cut` it drops all traffic. */
const startProxy = Effect.fnUntraced(function*(port: number, up: number, down: number) {
  const lost = new Set<Socket>()
  const all = new Set<Socket>()
  const forward = (from: Socket, to: Socket, speed: number) =>
    from.on("data", (chunk: Buffer) => {
      if (lost.has(from)) return
      if (speed === Number.POSITIVE_INFINITY) return void to.write(chunk)
      from.pause()
      setTimeout(() => {
        to.write(chunk)
        from.resume()
      }, chunk.length / speed)
    }).on("error", () => {}).on("close", () => to.destroy())
  const server = yield* Effect.acquireRelease(
    Effect.callback<Server>((resume) => {
      const server = createServer((client) => {
        const node = connect(port, "127.0.0.1")
        forward(client, node, up)
        forward(node, client, down)
        for (const socket of [client, node]) all.add(socket)
      })
      server.listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
    }),
    (server) =>
      Effect.sync(() => {
        server.close()
        for (const socket of all) socket.destroy()
      })
  )
  const address = server.address()
  return {
    address: typeof address === "object" ? `127.0.0.1:${address?.port}` : assert.fail(),
    cut: () => all.forEach((socket) => lost.add(socket))
  }
})

/** A node, and a client connected through such a proxy. */
const start = Effect.fnUntraced(function*(up: number, down: number) {
  const port = yield* freePort
  const address = `127.0.0.1:${port}`
  const node = Page.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address }] } }).pipe(
    Layer.provide(MemoryStorage.layer),
    Layer.provide(TcpTransport.layer({ listen: address }))
  )
  const onNode = Context.get(yield* Layer.build(node), Page)
  const link = yield* startProxy(port, up, down)
  const client = Replicated.client([Page], { members: [{ id: "n1", address: link.address }] }).pipe(
    Layer.provide(TcpTransport.layerClient())
  )
  return { onNode, link, page: Context.get(yield* Layer.build(client), Page) }
})

const quiet = Effect.provide(Logger.layer([]))
const fast = Number.POSITIVE_INFINITY
const text = "x".repeat(600_000)

describe("a client", () => {
  it.live("sends a command that takes two seconds to transmit", () =>
    Effect.gen(function*() {
      const { page } = yield* start(300, fast)
      assert.strictEqual(yield* page.Put({ text }), text.length)
    }).pipe(quiet))

  it.live("receives a response that takes two seconds to transmit", () =>
    Effect.gen(function*() {
      const { onNode, page } = yield* start(fast, 300)
      yield* onNode.Put({ text })
      assert.strictEqual(yield* page.Get(), text)
    }).pipe(quiet))

  it.live("recovers when its connection fails silently", () =>
    Effect.gen(function*() {
      const { link, onNode, page } = yield* start(fast, fast)
      assert.strictEqual(yield* page.Size(), 0)
      const seen: Array<number> = []
      const watch = Stream.runForEach(Replicated.watch(Page, "Size"), (size) => Effect.sync(() => seen.push(size)))
      yield* Effect.forkScoped(Effect.provideService(watch, Page, page))
      yield* eventually("the watch has its first value", () => seen.length > 0, { every: 10 })
      link.cut()
      yield* onNode.Put({ text: "new" })
      assert.strictEqual(yield* page.Size(), 3)
      // The limit counts attempts, so it stretches when the process gets no CPU time.
      yield* Effect.suspend(() => seen.includes(3) ? Effect.void : Effect.fail("not yet")).pipe(
        Effect.retry({ schedule: Schedule.spaced(10), times: 300 })
      )
    }).pipe(quiet))
})
