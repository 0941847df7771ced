/** Tests the connections of clients outside of the cluster. */
import { eventually } from "@effect-raft/testing/Stage"
import { clientName } from "@effect-raft/transport/Connections"
import { empty, Kind } from "@effect-raft/transport/Frame"
import { anyNode } from "@effect-raft/transport/Handshake"
import { encode } from "@effect-raft/transport/MessageCodec"
import * as TcpTransport from "@effect-raft/transport/TcpTransport"
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Context, Effect, Layer, Redacted } from "effect"
import { Transport } from "effect-raft/Transport"
import { acquainted, alone, quiet, vote } from "./loneNode.ts"
import { connect } from "./RawPeer.ts"

const secretOf = (text: string) => Redacted.make(`a secret of ${text}, and long enough`)

const bytes = (text: string) => new TextEncoder().encode(text)

/** Lets a client ask the node `m`, which answers with the same text. Checks whether it is answered. */
const expectAnswer = Effect.fnUntraced(function*(
  isAnswered: boolean,
  node: Partial<TcpTransport.Options>,
  client: Partial<TcpTransport.Options>,
  ask: Partial<{ readonly node: string }> = {}
) {
  const m = yield* alone(node)
  const c = yield* alone(client, { node: "client-1", isClient: true, ...ask })
  const answers: Array<string> = []
  m.notes?.listen((text, from, isClient) => {
    assert.isTrue(isClient)
    m.notes?.send(from, text)
  })
  c.notes?.listen((text, from) => void answers.push(`${from}: ${new TextDecoder().decode(text)}`))
  yield* c.setMembers([{ id: "m", address: `127.0.0.1:${m.port}` }])
  const asked = Effect.gen(function*() {
    while (answers.length === 0) {
      c.notes?.send("m", bytes("hello"))
      yield* Effect.sleep(5)
    }
  })
  // A busy machine may be late with an answer. Only the wait for none must be short.
  yield* Effect.timeoutOption(asked, isAnswered ? "1 minute" : 400)
  assert.deepStrictEqual(yield* m.peers, [], "the node has met no other node")
  assert.isFalse(m.send("client-1", vote("m")), "a client gets no messages")
  assert.strictEqual(answers[0], isAnswered ? "m: hello" : undefined)
})

describe("a client is answered", () => {
  const cases: ReadonlyArray<
    readonly [string, boolean, Partial<TcpTransport.Options>, Partial<TcpTransport.Options>]
  > = [
    ["by a node without secrets", true, {}, {}],
    [
      "if it knows the secret for clients",
      true,
      { secret: secretOf("nodes"), clientSecret: secretOf("clients") },
      { secret: secretOf("clients") }
    ],
    [
      "if it knows the secret of the nodes",
      true,
      { secret: secretOf("nodes"), clientSecret: secretOf("clients") },
      { secret: secretOf("nodes") }
    ],
    [
      "if only clients need a secret, and it knows it",
      true,
      { clientSecret: secretOf("clients") },
      { secret: secretOf("clients") }
    ],
    ["but not if it knows another secret", false, { secret: secretOf("nodes") }, { secret: secretOf("others") }],
    ["but not without a secret, if only clients need one", false, { clientSecret: secretOf("clients") }, {}],
    ["but not if there is no room for clients", false, { maxClients: 0 }, {}]
  ]
  for (const [name, is, node, client] of cases) {
    it.live(name, () => expectAnswer(is, node, client).pipe(quiet))
  }
})

/** The hello of a client that the test plays. */
const clientHello = { node: "x", isClient: true, protocols: { oldest: 4, newest: 4 } }

describe("a client", () => {
  it.live("cannot speak as a node with the secret for clients", () =>
    Effect.gen(function*() {
      const m = yield* alone({ secret: secretOf("nodes"), clientSecret: secretOf("clients") })
      const n = yield* alone({ secret: secretOf("clients") }, { node: "n" })
      yield* n.setMembers([{ id: "m", address: `127.0.0.1:${m.port}` }])
      yield* Effect.sleep(100)
      assert.isFalse(n.send("m", vote("n")))
      assert.deepStrictEqual(m.heard, [])
    }).pipe(quiet))

  it.live("loses its connection when it sends a message", () =>
    Effect.gen(function*() {
      const m = yield* alone()
      const peer = yield* connect(m.port)
      peer.greet(clientHello)
      yield* eventually("m says hello", () => peer.wasGreeted)
      peer.say(...encode(vote("x")))
      yield* eventually("m hangs up", () => peer.isClosed)
      assert.deepStrictEqual(m.heard, [])
    }).pipe(quiet))

  it.live("that connects again loses its first connection, and is answered on the second", () =>
    Effect.gen(function*() {
      const m = yield* alone({ idleTimeout: 60_000 })
      const [first, second] = [yield* acquainted(m.port, clientHello), yield* acquainted(m.port, clientHello)]
      yield* eventually("m closes the first connection", () => first.isClosed)
      // When m answers the ping, it has also noticed that the first connection is closed.
      second.say(...empty(Kind.ping))
      yield* eventually("m answers the ping", () => second.count(Kind.pong) === 1)

      assert.isTrue(m.notes?.send(clientName("x"), bytes("hello")))

      yield* eventually("the client gets the note", () => second.count(Kind.note) === 1)
    }).pipe(quiet))

  it.live("takes the place of one that has gone", () =>
    Effect.gen(function*() {
      const m = yield* alone({ maxClients: 1 })
      const former = yield* acquainted(m.port, clientHello)
      former.socket.destroy()

      const c = yield* alone({}, { node: "c", isClient: true })
      yield* c.setMembers([{ id: "m", address: `127.0.0.1:${m.port}` }])

      yield* eventually("the client is connected", () => c.notes?.send("m", bytes("?")) === true)
    }).pipe(quiet))

  it.live("leaves some places for operators, and operators leave its own", () =>
    Effect.gen(function*() {
      const m = yield* alone({ maxClients: 2, idleTimeout: 60_000 })
      const join = (node: string) =>
        Effect.gen(function*() {
          const peer = yield* connect(m.port)
          peer.greet({ ...clientHello, node })
          yield* eventually("m answers", () => peer.wasGreeted || peer.isClosed)
          return m.notes?.send(clientName(node), bytes("?")) === true
        })
      const operators = Array.from({ length: 9 }, (_, place) => `operator-${place}`)
      assert.deepStrictEqual(yield* Effect.forEach(operators, join), operators.map(() => true))
      assert.deepStrictEqual(yield* Effect.forEach(["a", "b", "operator-x"], join), [true, false, false])
    }).pipe(quiet))

  it.live("does not take the place of a node", () =>
    Effect.gen(function*() {
      const m = yield* alone({ maxConnections: 1, maxClients: 3, idleTimeout: 60_000 })
      for (const node of ["a", "b", "c"]) yield* acquainted(m.port, { ...clientHello, node })
      const n = yield* acquainted(m.port, { node: "n" })
      assert.isFalse(n.isClosed)
      assert.deepStrictEqual((yield* m.peers).map(({ id }) => id), ["n"])
    }).pipe(quiet))

  it.live("closes the connections that it has asked for when it leaves", () =>
    Effect.gen(function*() {
      const m = yield* alone()
      yield* Effect.scoped(Effect.gen(function*() {
        const c = yield* alone({}, { node: "c", isClient: true })
        assert.strictEqual(yield* c.dial?.({ address: `127.0.0.1:${m.port}` }) ?? Effect.succeed("nobody"), "m")
        assert.isTrue(m.notes?.send(clientName("c"), bytes("?")))
      }))

      yield* eventually("m has no connection to it", () => m.notes?.send(clientName("c"), bytes("?")) === false)
    }).pipe(quiet))

  it.live("reaches a node whose name it does not know, and a node does not", () =>
    Effect.gen(function*() {
      const m = yield* alone()
      const [client, node] = [
        yield* alone({}, { node: "c", isClient: true }),
        yield* alone({}, { node: "n" })
      ]
      for (const each of [client, node]) yield* each.setMembers([{ id: anyNode, address: `127.0.0.1:${m.port}` }])
      yield* eventually("the client is connected", () => client.notes?.send("m", bytes("?")) === true)
      assert.deepStrictEqual((yield* client.peers).map(({ id }) => id), ["m"])
      yield* Effect.sleep(50)
      assert.deepStrictEqual(yield* node.peers, [])
    }).pipe(quiet))

  it.live("takes the secret from the environment of a node", () =>
    Effect.gen(function*() {
      const m = yield* alone({ secret: secretOf("nodes"), clientSecret: secretOf("clients") })
      for (const [name, who] of [["secret", "nodes"], ["clientSecret", "clients"]] as const) {
        const environment = { [`RAFT_TCP_${name}`]: Redacted.value(secretOf(who)), RAFT_TCP_listen: "0.0.0.0:1" }
        const services = yield* Layer.build(Layer.provide(
          TcpTransport.layerClientConfig,
          ConfigProvider.layer(ConfigProvider.fromEnvRecord(environment))
        ))
        const self = { cluster: "test", node: name, incarnation: 0, attributes: {}, isClient: true }
        const client = yield* Context.get(services, Transport).join(self, () => {})
        yield* client.setMembers([{ id: "m", address: `127.0.0.1:${m.port}` }])
        yield* eventually(`a client with the ${name} is connected`, () => client.notes?.send("m", bytes("?")) === true)
      }
    }).pipe(quiet))

  it.live("gets no notes for a node whose name it has", () =>
    Effect.gen(function*() {
      yield* expectAnswer(true, {}, {}, { node: "n2" })
      const m = yield* alone()
      const c = yield* alone({}, { node: "n2", isClient: true })
      yield* c.setMembers([{ id: "m", address: `127.0.0.1:${m.port}` }])
      yield* eventually("the client is connected", () => c.notes?.send("m", bytes("?")) === true)
      assert.isFalse(m.notes?.send("n2", bytes("for the node")))
    }).pipe(quiet))
})
