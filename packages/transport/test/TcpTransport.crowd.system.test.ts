/** Tests what keeps many remote clients cheap, and out of the members' way. */
import { eventually } from "@effect-raft/testing/Stage"
import { Kind } from "@effect-raft/transport/Frame"
import * as TcpTransport from "@effect-raft/transport/TcpTransport"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Redacted, Schema } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as RaftConfig from "effect-raft/RaftConfig"
import * as Replicated from "effect-raft/Replicated"
import { type Connection, Transport } from "effect-raft/Transport"
import { busyMachine } from "../../../test/fixtures/busyMachine.ts"
import * as FileLimit from "../src/internal/connections/fileLimit.ts"
import { freePort } from "./freePort.ts"
import { connectedPeer, quiet, startNodeM } from "./loneNode.ts"
import { connect, listen } from "./RawPeer.ts"

const patient = { handshakeTimeout: 60_000, idleTimeout: 60_000 }

describe("a node", () => {
  it.live("admits a member while unfinished handshakes fill every slot", () =>
    Effect.gen(function*() {
      const m = yield* startNodeM({ ...patient, maxConnections: 1, maxClients: 4 })
      const crowd = yield* Effect.replicateEffect(connect(m.port), 5)
      yield* connectedPeer(m.port, { node: "n" })
      yield* eventually("the oldest handshake is replaced", () => crowd[0]?.isClosed === true)
      assert.deepStrictEqual((yield* m.peers).map(({ id }) => id), ["n"])
      assert.strictEqual(crowd.filter(({ isClosed }) => isClosed).length, 1)

      const other = yield* connect(m.port)
      other.sendHello({ node: "o" })
      yield* eventually("no node takes a client's slot", () => other.rejection === "Full")
    }).pipe(quiet))

  it.live("counts its clients, and those that it refuses", () =>
    Effect.gen(function*() {
      const secretOf = (who: string) => Redacted.make(`a secret of ${who}, and long enough`)
      const m = yield* startNodeM({ ...patient, maxClients: 1, secret: secretOf("m"), clientSecret: secretOf("c") })
      for (const [node, who] of [["a", "c"], ["b", "c"], ["c", "nobody"]] as const) {
        const { dial } = yield* startNodeM({ ...patient, secret: secretOf(who) }, { node, isClient: true })
        yield* Effect.ignore(dial?.({ address: `127.0.0.1:${m.port}` }) ?? assert.fail())
      }
      yield* eventually("both are refused", () => m.clientCounts?.().refused.Secret === 1)
      const refused = { Full: 1, Secret: 1, Certificate: 0, Unfinished: 0, Other: 0 }
      assert.deepStrictEqual(m.clientCounts?.(), { connected: 1, limit: 1, refused })
    }).pipe(quiet))

  it.live("admits no more clients than it has files for", () =>
    Effect.gen(function*() {
      const options = { maxClients: 65_535, maxConnections: 65_535 }
      const files = yield* FileLimit.read
      assert.strictEqual(Number.isFinite(files), process.platform === "linux")
      assert.strictEqual((yield* startNodeM(options)).clientCounts?.().limit, FileLimit.maxClientsOf(options, files))
    }).pipe(quiet))

  it.live("accepts a hello that arrives long after its handshakeTimeout", () =>
    Effect.gen(function*() {
      const m = yield* startNodeM({ handshakeTimeout: 500 })
      const client = yield* connect(m.port)
      yield* Effect.sleep(700)
      client.sendHello({ node: "c", isClient: true })
      yield* eventually("the client is greeted", () => client.wasGreeted)
    }).pipe(quiet))

  it.live("keeps an idle client much longer than an idle member", () =>
    Effect.gen(function*() {
      const m = yield* startNodeM({ idleTimeout: 200 })
      const client = yield* connectedPeer(m.port, { node: "c", isClient: true })
      const member = yield* connectedPeer(m.port, { node: "n" })
      yield* eventually("the member is disconnected", () => member.isClosed)
      assert.isFalse(client.isClosed)
      yield* eventually("the client is disconnected", () => client.isClosed)
    }).pipe(quiet))
})

/** A client that is dialling a fake node, which has received its hello. */
const dialling = Effect.fnUntraced(function*(idleTimeout: number) {
  const { address, peers } = yield* listen
  const down: Array<string> = []
  const self = { node: "c", isClient: true, onPeerDown: (node: string) => void down.push(node) }
  const { dial, links } = yield* startNodeM({ ...patient, idleTimeout }, self)
  const dialled = yield* Effect.forkChild(dial?.({ address }) ?? assert.fail())
  yield* eventually("the client sends its hello", () => peers[0]?.wasGreeted === true)
  const node = peers[0] ?? assert.fail()
  const open = Effect.andThen(Effect.sync(() => node.sendHello({ node: "m", expected: "c" })), Fiber.join(dialled))
  return { dialled, down, links: links ?? assert.fail(), node, open }
})

describe("a client", () => {
  it.live("waits much longer for a handshake than an operator", () =>
    Effect.gen(function*() {
      const { address } = yield* listen
      const failureOf = Effect.fnUntraced(function*(node: string) {
        const { dial } = yield* startNodeM({ handshakeTimeout: 150 }, { node, isClient: true })
        return (yield* Effect.flip(dial?.({ address }) ?? assert.fail())).detail
      })
      assert.match(yield* failureOf("operator-1"), /within 150 ms/)
      assert.match(yield* failureOf("client-1"), /within 1500 ms|no connection/)
    }).pipe(quiet))

  it.live("keeps a connection that was made while its process was blocked", () =>
    Effect.gen(function*() {
      const { address, peers } = yield* listen
      const { dial } = yield* startNodeM({ handshakeTimeout: 300 }, { node: "c", isClient: true })
      yield* Effect.forkChild(dial?.({ address }) ?? assert.fail(), { startImmediately: true })
      // Node connects in the next tick.
      yield* Effect.callback<void>((resume) => process.nextTick(() => resume(Effect.void)))
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 400)
      yield* eventually("the client sends its hello", () => peers[0]?.wasGreeted === true)
    }).pipe(quiet))

  it.live("closes a connection whose handshake it has given up", () =>
    Effect.gen(function*() {
      const { dialled, node } = yield* dialling(60_000)
      yield* Fiber.interrupt(dialled)
      yield* eventually("the connection is closed", () => node.isClosed)
    }).pipe(quiet))

  it.live("closes a connection that it no longer needs, and reports the loss", () =>
    Effect.gen(function*() {
      const { down, links, node, open } = yield* dialling(60_000)
      yield* open
      links.close("m")
      yield* eventually("the connection is closed", () => node.isClosed && down.includes("m"))
    }).pipe(quiet))

  it.live("verifies a connection within the members' idle timeout", () =>
    Effect.gen(function*() {
      // Without `verify`, the connection would outlast `eventually`.
      const [alive, dead] = [yield* dialling(1200), yield* dialling(1200)]
      alive.node.respondsToPings = true
      for (const { links, open } of [alive, dead]) yield* Effect.map(open, () => links.verify("m"))
      yield* eventually("the silent node is reported", () => dead.down.includes("m"))
      assert.deepStrictEqual([alive.node.count(Kind.ping) > 0, alive.down], [true, []])
    }).pipe(quiet))
})

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({}) },
  queries: {}
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total) => [total + 1, undefined] })
}

it.live("quiet clients spread over the members, with one connection each", () =>
  Effect.gen(function*() {
    const members = yield* Effect.forEach(
      ["n1", "n2", "n3"],
      (id) => Effect.map(freePort, (port) => ({ id, address: `127.0.0.1:${port}` }))
    )
    const options = { ...patient, allowsInsecure: true }
    const connections: Array<Connection> = []
    const [node] = yield* Effect.forEach(members, ({ address, id }) =>
      Effect.gen(function*() {
        const tcp = yield* TcpTransport.make({ ...options, listen: address })
        const join: typeof tcp.join = (...args) =>
          Effect.tap(tcp.join(...args), (connection) => Effect.sync(() => connections.push(connection)))
        return yield* Counter.layer({ id, bootstrap: { members } }).pipe(
          Layer.provide([MemoryStorage.layerDisk(MemoryStorage.makeDisk()), Layer.succeed(Transport, { join })]),
          Layer.provide(RaftConfig.layer(busyMachine)),
          Layer.build
        )
      }), { concurrency: 3 })
    const add = Counter.use((counter) => counter.Add())
    yield* Effect.provide(Effect.retry(add, { times: 10 }), node ?? assert.fail())
    const addresses = members.map(({ address }) => ({ address })).reverse()
    const client = Layer.provide(
      Replicated.client([Counter], { members: addresses }),
      TcpTransport.layerClient(patient)
    )
    for (let count = 0; count < 24; count++) yield* Effect.provide(add, yield* Layer.build(Layer.fresh(client)))

    const counts = () => connections.map((connection) => connection.clientCounts?.().connected ?? 0)
    // On a busy machine, a request can time out and leave a spare connection for a while.
    const total = counts().reduce((sum, count) => sum + count)
    assert.isBelow(total, 30)
    assert.isAbove(Math.min(...counts()), 0)
  }).pipe(quiet))
