/** Tests with real certificates who `allows` takes a client for, and that nothing passes from one caller to another. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import type * as TcpOptions from "@effect-raft/transport/TcpOptions"
import * as TcpTransport from "@effect-raft/transport/TcpTransport"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Redacted, Schema } from "effect"
import { Replicated } from "effect-raft"
import { type Caller, Transport } from "effect-raft/Transport"
import { share } from "../../packages/raft/src/internal/driver/peers/channels.ts"
import { speaks } from "../../packages/raft/src/internal/remote/protocol/clientMessages.ts"
import * as RequestFraming from "../../packages/raft/src/internal/remote/protocol/requestFraming.ts"
import { Authority } from "../../packages/transport/test/Certificates.ts"
import { quiet } from "../../packages/transport/test/loneNode.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"

class Diary extends Replicated.Service<Diary>()("app/Diary", {
  state: Schema.String,
  commands: { Write: Replicated.command({ payload: { text: Schema.String }, success: Schema.String }) },
  queries: { Read: Replicated.query({ success: Schema.String }) }
}) {
  static readonly layer = Diary.toLayer("", { Write: (_, { text }) => [text, text], Read: (text) => text })
}

const authority = new Authority("cluster")

type Subject = Parameters<Authority["issue"]>[0]

const tlsOf = (subject: Subject) => {
  const { certificate, key } = authority.issue(subject)
  return { certificate, key: Redacted.make(key), ca: authority.certificate }
}

const clientOf = (name: string, alternatives?: ReadonlyArray<string>): TcpOptions.Input => ({
  tls: tlsOf({ name, usages: ["clientAuth"], ...alternatives && { alternatives } })
})

const mutual: TcpOptions.Input = { tls: tlsOf({ name: "n1" }) }
const secret = Redacted.make("the secret of the nodes")
const patient = { handshakeTimeout: "1 minute", idleTimeout: "1 minute" } as const

const start = Effect.fnUntraced(function*(options: TcpOptions.Input, allows: Replicated.Allowed) {
  const [port] = yield* freePorts(1)
  const address = `127.0.0.1:${port}`
  const services = yield* Layer.build(RaftNode.layer([Diary.layer, Sql.service({ allows: ["read"] })], {
    allows,
    directory: yield* temporaryDirectory,
    id: "n1",
    members: [{ id: "n1", address }],
    exitOnFatal: false,
    transport: Layer.effect(Transport, Effect.orDie(TcpTransport.make({ ...options, ...patient, listen: address })))
  }))
  /** Connects a client, and returns a function that sends it requests. All clients choose the ID `ann`. */
  const connect = Effect.fnUntraced(function*(credentials: TcpOptions.Input) {
    const transport = yield* TcpTransport.make({ ...credentials, ...patient })
    const self = { cluster: "raft", node: "ann", incarnation: 0, attributes: {}, isClient: true }
    const { dial, notes } = yield* transport.join(self, () => {})
    assert.isDefined(dial)
    yield* dial({ address })
    const channel = share(notes)("clients")
    const waiting: Array<(response: string) => void> = []
    channel.listen((note) => {
      const [number = -1, response = ""] = RequestFraming.decode(note) ?? []
      waiting[number]?.(response)
    })
    return (request: object) =>
      Effect.callback<string>((resume) => {
        const number = waiting.push((response) => resume(Effect.succeed(response))) - 1
        assert.isTrue(channel.send("n1", RequestFraming.encode(number, JSON.stringify({ wait: 10_000, ...request }))))
      })
  })
  return { connect, write: (text: string) => Context.get(services, Diary).Write({ text }) }
})

const isAnn: Replicated.Allowed = ({ caller }) => caller?.names.includes("ann") === true

const read = { see: ["app/Diary", "Read", {}], seen: 0, wait: 10_000 }
const write = (text: string) => ["app/Diary", "Write", { text }]
const commands = (key: string, ...calls: ReadonlyArray<unknown>) => ({
  do: calls,
  key: key.repeat(16),
  first: 1,
  speaks
})
const callOfPart = { part: "effect-raft/Sql", call: "c", start: { body: "{}" } }

/** The callers that `allows` receives for a query of each client. */
const callersOf = Effect.fnUntraced(function*(node: TcpOptions.Input, clients: ReadonlyArray<TcpOptions.Input>) {
  const callers: Array<Caller | undefined> = []
  const { connect } = yield* start(node, ({ caller, kind }) => kind === "query" && callers.push(caller) > 0)
  for (const credentials of clients) assert.include(yield* (yield* connect(credentials))(read), "\"ok\"")
  return callers
})

it.live("takes a caller's names from the certificate", () =>
  Effect.gen(function*() {
    const callers = yield* callersOf(mutual, [
      clientOf("bob"),
      clientOf("ann", ["bob", "bob.example"]),
      clientOf("ann", ["bob, DNS:ann, DNS:cay", "dan"]),
      clientOf("bob, CN=ann")
    ])
    assert.deepStrictEqual(callers.map((caller) => caller?.names), [
      ["bob"],
      ["bob", "bob.example"],
      ["dan"],
      ["bob, CN=ann"]
    ])
  }).pipe(quiet))

it.live("has no caller for a secret, or for a certificate that the node does not verify", () =>
  Effect.gen(function*() {
    assert.deepStrictEqual(yield* callersOf({ secret }, [{ secret }]), [undefined])
    const oneWay = { secret, tls: { ...tlsOf({ name: "n1" }), isMutual: false } }
    assert.deepStrictEqual(yield* callersOf(oneWay, [{ secret, ...clientOf("ann") }]), [undefined])
  }).pipe(quiet))

it.live("checks the caller of every kind of request, also when another caller has just had its result", () =>
  Effect.gen(function*() {
    const node = yield* start(mutual, isAnn)
    const ann = yield* node.connect(clientOf("ann"))
    const bob = yield* node.connect(clientOf("bob"))
    yield* node.write("private")
    const changes = { tell: "app/Diary", wait: 10_000 }
    for (
      const request of [
        read,
        { ...read, more: [read.see] },
        { ...read, unlike: "" },
        { any: [{ ...read, unlike: "" }], poll: "p" },
        changes,
        { any: [changes], poll: "p" }
      ]
    ) {
      assert.include(yield* ann(request), "private")
      assert.notInclude(yield* bob(request), "private")
      assert.include(yield* ann(request), "private")
    }
    assert.include(yield* ann(commands("a", write("one"), write("two"))), "[{\"ok\":\"one\"},{\"ok\":\"two\"}]")
    assert.notInclude(yield* bob(commands("b", write("three"), write("four"))), "\"ok\"")
    assert.include(yield* ann(read), "two")
    assert.include(yield* bob(callOfPart), "accepts no requests for effect-raft/Sql from this client")
    assert.notMatch(yield* ann(callOfPart), /absent|lost/)
  }).pipe(quiet))

it.live("keeps the connection, poll, call and session of a caller from another that uses their IDs", () =>
  Effect.gen(function*() {
    const node = yield* start(mutual, () => true)
    const ann = yield* node.connect(clientOf("ann"))
    const first = yield* ann({ ...read, unlike: "" })
    const poll = { any: [{ ...read, unlike: /"hash":"(.*?)"/.exec(first)?.[1] }], poll: "p" }
    const polling = yield* Effect.forkChild(ann(poll), { startImmediately: true })
    yield* ann(read)

    const bob = yield* node.connect(clientOf("bob"))
    yield* bob({ ...poll, wait: 0 })
    yield* ann(read)
    const written = yield* ann(commands("a", write("private")))
    assert.include(yield* Fiber.join(polling), "private")

    for (const send of [ann, bob]) assert.notMatch(yield* send(callOfPart), /absent|lost/)

    const session = Number(/"session":(\d+)/.exec(written)?.[1])
    assert.include(yield* ann({ ...commands("a", write("")), session }), "private")
    assert.include(yield* bob({ ...commands("b", write("")), session }), "\"not\":\"session\"")
  }).pipe(quiet))
