import { Stage } from "@effect-raft/testing/Stage"
import * as TransportTest from "@effect-raft/testing/TransportTest"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import { WebSocket } from "@effect/platform-node/NodeWS"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { once } from "node:events"
import { createServer, request } from "node:http"
import { text } from "node:stream/consumers"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { maxFrameBytes } from "../src/Link.ts"
import { endpoint } from "./endpoint.ts"

TransportTest.suite("WebSocketTransport", Effect.succeed(() => endpoint("secret")))

it.live("rejects a peer with another secret", () =>
  Effect.gen(function*() {
    const stage = new Stage((node) => endpoint(`secret of ${node}`))
    yield* stage.join("a")
    const { dial } = yield* stage.join("client", { isClient: true })
    assert.isDefined(dial)
    assert.strictEqual((yield* Effect.flip(dial(yield* stage.member("a")))).reason, "Secret")
  }))

it.live("disconnects a peer that sends an invalid or oversized frame", () =>
  Effect.gen(function*() {
    const stage = new Stage(() => endpoint("secret"))
    const a = yield* stage.join("a")
    const { address } = yield* stage.member("a")
    const peer = { id: "b", incarnation: 1, attributes: {} }
    const hello = JSON.stringify({ cluster: "test", isClient: false, protocols: { oldest: 5, newest: 5 }, peer })
    const oversizedNote = new Uint8Array(maxFrameBytes + 1).fill(1)
    for (const frames of [["{"], [Uint8Array.of(1)], [hello, Uint8Array.of(0, 1)], [hello, oversizedNote]]) {
      const ws = new WebSocket(`ws://${address}/raft`, { headers: { authorization: "Bearer secret" } })
      ws.on("open", () => frames.forEach((frame) => ws.send(frame)))
      // The limit is below the idle timeout, which would close the connection too.
      yield* Effect.timeout(Effect.promise(() => once(ws, "close")), "8 seconds")
    }
    assert.deepStrictEqual(a.heard, [])
  }))

it.live.each([
  { path: "/visits", upgrade: "h2c" },
  { path: "/raft", upgrade: "h2c" },
  { path: "/chat", upgrade: "websocket" }
])("leaves a request for $path that offers $upgrade to the application", ({ path, upgrade }) =>
  Effect.gen(function*() {
    const shared = yield* endpoint("secret")
    shared.server.on("request", (incoming, response) => incoming.pipe(response))
    yield* new Stage(() => Effect.succeed(shared)).join("a")
    const options = { method: "POST", headers: { connection: "Upgrade", upgrade }, agent: false }
    const sent = request(`http://${shared.address}${path}`, options).end("the body")
    const [response] = yield* Effect.promise(() => once(sent, "response"))
    assert.strictEqual(yield* Effect.promise(() => text(response)), "the body")
  }))

it.live("names the headers that a proxy has dropped", () =>
  Effect.gen(function*() {
    const stage = new Stage(() => endpoint("secret"))
    yield* stage.join("a")
    const { address } = yield* stage.member("a")
    const proxy = createServer(({ headers: { authorization }, url }, response) =>
      request(
        `http://${address}${url}`,
        { headers: { authorization }, agent: false },
        (reply) => reply.pipe(response.writeHead(reply.statusCode ?? 502))
      ).end()
    )
    const [port = 0] = yield* freePorts(1)
    yield* NodeHttpServer.make(() => proxy, { host: "127.0.0.1", port })
    const { dial } = yield* stage.join("client", { isClient: true })
    assert.isDefined(dial)
    const { detail } = yield* Effect.flip(dial({ id: "a", address: `127.0.0.1:${port}` }))
    assert.match(detail, /HTTP 503.*Upgrade and Connection headers/)
  }))
