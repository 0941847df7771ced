/** Unknown peers, frozen peers and remote clients, on Effect's WebSocket server. */
import { RaftNode } from "@effect-raft/node"
import { carry, eventually, Stage } from "@effect-raft/testing/Stage"
import { encodeHello } from "@effect-raft/transport/Handshake"
import type * as SocketTransport from "@effect-raft/transport/SocketTransport"
import * as NodeSocketServer from "@effect/platform-node/NodeSocketServer"
import { WebSocket } from "@effect/platform-node/NodeWS"
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber, Layer, Logger, Option, Redacted, References, Schema } from "effect"
import { Operator, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { Socket } from "effect/socket"
import { once } from "node:events"
import { connect } from "node:net"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
import { largeAppend, quiet, vote } from "./loneNode.ts"
import { someHello } from "./RawPeer.ts"
import { overWebSocket } from "./socketPlaces.ts"

const patient = { handshakeTimeout: "1 hour", idleTimeout: "1 hour" } as const

const openWebSocket = (url: string) =>
  Effect.acquireRelease(Effect.sync(() => new WebSocket(url)), (ws) => Effect.sync(() => ws.terminate()))

const unknownPeer = Effect.fnUntraced(function*(url: string) {
  const ws = yield* openWebSocket(url)
  const received: Array<Buffer> = []
  ws.on("message", (data: Buffer) => received.push(data))
  yield* Effect.promise(() => once(ws, "open"))
  return { received, ws }
})

/** `a` dials `b`. Returns both ends of their WebSocket too. */
const pair = Effect.gen(function*() {
  const ends: { dialled?: WebSocket; accepted?: unknown } = {}
  const options: Partial<SocketTransport.Options> = {
    ...patient,
    connect: (url) => Socket.fromWebSocket(Effect.map(openWebSocket(url), (ws) => ends.dialled = ws)),
    remoteAddress: Effect.map(Effect.serviceOption(Socket.WebSocket), (ws) => {
      ends.accepted = Option.getOrUndefined(ws)
      return undefined
    })
  }
  const stage = new Stage(() => overWebSocket(options))
  const a = yield* stage.join("a")
  const b = yield* stage.join("b")
  yield* a.setMembers([yield* stage.member("b")])
  yield* carry(a, b, vote("a"))
  const { accepted, dialled } = ends
  assert(accepted instanceof WebSocket && dialled !== undefined)
  return { a, accepted, b, dialled }
})

it.live.each([
  { what: "responses", envelope: vote("b") },
  { what: "entries", envelope: largeAppend("b", 100_000) }
])("bounds the $what for a peer that stops reading, and resumes afterwards", ({ envelope }) =>
  Effect.gen(function*() {
    const { a, accepted, b, dialled } = yield* pair
    dialled.pause()
    let sent = 0
    while (sent < 50_000 && b.send("a", envelope)) if (++sent % 1000 === 0) yield* Effect.sleep(1)
    assert.isBelow(sent, 50_000)
    assert.isBelow(accepted.bufferedAmount, 1024 * 1024)
    dialled.resume()
    yield* eventually("every accepted message arrives", () => a.heard.length === sent)
  }).pipe(quiet))

it.live("stops without waiting for a frozen peer", () =>
  Effect.gen(function*() {
    const { b, dialled } = yield* pair
    dialled.pause()
    const [elapsed] = yield* Effect.timed(b.leave)
    assert.isBelow(Duration.toSeconds(elapsed), 10)
  }).pipe(quiet))

it.live("stops without waiting for a connection that never sends its request", () =>
  Effect.gen(function*() {
    const stage = new Stage(() => overWebSocket(patient))
    const a = yield* stage.join("a")
    const { hostname, port } = new URL((yield* stage.member("a")).address)
    const idle = connect(Number(port), hostname)
    yield* Effect.addFinalizer(() => Effect.sync(() => idle.destroy()))
    yield* Effect.promise(() => once(idle, "connect"))
    // The server accepts connections in order, so it has the idle one by then.
    yield* openWebSocket(`ws://${hostname}:${port}`).pipe(
      Effect.flatMap((ws) => Effect.promise(() => once(ws, "open")))
    )
    yield* Effect.timeout(Effect.flatMap(Effect.forkDetach(a.leave), Fiber.join), "10 seconds")
  }).pipe(quiet))

it.live.each([{ cluster: "guess" }, { protocols: { oldest: 99, newest: 99 } }])(
  "reveals no name to an unknown peer whose hello has %j, and disconnects it",
  (hello) =>
    Effect.gen(function*() {
      const stage = new Stage(() => overWebSocket(patient))
      yield* stage.join("hidden-node", { cluster: "hidden-cluster" })
      const { received, ws } = yield* unknownPeer((yield* stage.member("hidden-node")).address)
      ws.send(encodeHello({ ...someHello, ...hello }))
      yield* eventually("the unknown peer is disconnected", () => ws.readyState === ws.CLOSED)
      assert.include(Buffer.concat(received).toString(), "log has both")
      assert.notInclude(Buffer.concat(received).toString(), "hidden")
    }).pipe(quiet)
)

it.live("admits a member while unknown peers fill all slots, and keeps it when more arrive", () =>
  Effect.gen(function*() {
    const stage = new Stage(() => overWebSocket({ ...patient, maxConnections: 2, maxClients: 0 }))
    const a = yield* stage.join("a")
    const b = yield* stage.join("b")
    const member = yield* stage.member("b")
    const twoUnknownPeers = Effect.replicateEffect(unknownPeer(member.address), 2)
    const early = yield* twoUnknownPeers
    yield* a.setMembers([member])
    yield* carry(a, b, vote("a"))
    yield* twoUnknownPeers
    yield* eventually("the early unknown peers are gone", () => early.every(({ ws }) => ws.readyState === ws.CLOSED))
    assert.isTrue(b.send("a", vote("b")))
    yield* eventually("the vote arrives", () => a.heard.length === 1)
  }).pipe(quiet))

it.live("carries no message for a wrong secret, and logs the peer's address", () => {
  const logged: Array<Record<string, unknown>> = []
  const logger = Logger.make(({ fiber }) => void logged.push(fiber.getRef(References.CurrentLogAnnotations)))
  const remoteAddress = Effect.map(
    Effect.serviceOption(NodeSocketServer.IncomingMessage),
    (request) => Option.getOrUndefined(request)?.socket.remoteAddress
  )
  return Effect.gen(function*() {
    const stage = new Stage((node) => overWebSocket({ remoteAddress, secret: Redacted.make(node.repeat(16)) }))
    const [a, b] = yield* stage.company("a", "b")
    yield* eventually("each has rejected the other", () => {
      assert.isFalse(a.send("b", vote("a")) || b.send("a", vote("b")))
      return logged.filter(({ peer, reason }) => peer === "127.0.0.1" && reason === "Secret").length === 2
    })
    assert.deepStrictEqual([...a.heard, ...b.heard], [])
  }).pipe(Effect.provide(Logger.layer([logger])), Effect.provideService(References.MinimumLogLevel, "Info"))
})

class Counter extends Replicated.Service<Counter>()("test/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, {
    Add: (total, { amount }) => [total + amount, total + amount],
    Total: (total) => total
  })
}

it.live("serves a remote client and an operator", () =>
  Effect.gen(function*() {
    const clientSecret = Redacted.make("what the clients know")
    const { address, transport } = yield* overWebSocket({ clientSecret })
    const members = [{ id: "n1", address }]
    const settings = RaftNode.layerSettings({ directory: yield* temporaryDirectory, id: "n1", members })
    yield* RaftNode.serve([Counter.layer]).pipe(
      Layer.provide([RaftNode.layerFiles, Layer.succeed(Transport, transport)]),
      Layer.provide(settings),
      Layer.build
    )
    const remote = Layer.succeed(
      Transport,
      (yield* overWebSocket({ secret: clientSecret, server: undefined })).transport
    )
    const total = yield* Counter.use((counter) => Effect.andThen(counter.Add({ amount: 3 }), counter.Total())).pipe(
      Effect.provide(Layer.provide(Replicated.client([Counter], { members }), remote))
    )
    assert.strictEqual(total, 3)
    const operator = yield* Effect.provide(Operator.connect({ members: [{ address }] }), remote)
    assert.strictEqual((yield* operator.node(address).status).leader, "n1")
  }).pipe(quiet))
