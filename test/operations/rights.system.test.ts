/** Tries every kind of caller against every kind of request. The expected results are the table in SECURITY.md. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as ClientRoute from "@effect-raft/transport/ClientRoute"
import type * as TcpOptions from "@effect-raft/transport/TcpOptions"
import * as TcpTransport from "@effect-raft/transport/TcpTransport"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import { assert, it } from "@effect/vitest"
import { Context, Deferred, Effect, Layer, Logger, Redacted, References, Runtime, Schema } from "effect"
import { Operator, Replicated } from "effect-raft"
import { Raft } from "effect-raft/Raft"
import { type Notes, Transport } from "effect-raft/Transport"
import { HttpRouter } from "effect/http"
import { SqlClient } from "effect/sql"
import { readFileSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"
import { share } from "../../packages/raft/src/internal/driver/peers/channels.ts"
import * as CallApi from "../../packages/raft/src/internal/remote/call/callApi.ts"
import * as ClientMessages from "../../packages/raft/src/internal/remote/protocol/clientMessages.ts"
import * as ErasureApi from "../../packages/raft/src/internal/remote/protocol/erasureApi.ts"
import * as OperatorApi from "../../packages/raft/src/internal/remote/protocol/operatorApi.ts"
import * as RequestFraming from "../../packages/raft/src/internal/remote/protocol/requestFraming.ts"
import { Authority } from "../../packages/transport/test/Certificates.ts"
import { quiet } from "../../packages/transport/test/loneNode.ts"
import { overUnix } from "../../packages/transport/test/socketPlaces.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"

const root = join(import.meta.dirname, "../..")

/** The requests of each row of the table. */
const rows: Readonly<Record<string, ReadonlyArray<string>>> = {
  "List the members": ["who"],
  "Run commands and queries, and watch changes": ["do", "see", "any", "tell"],
  "Run SQL": ["sql"],
  "Use any other part": ["part"],
  "Read the status, history and diagnostics": [
    "status",
    "peers",
    "explain",
    "summary",
    "leaders",
    "history",
    "particulars"
  ],
  "List the services, and run a query with `call`": ["services", "lookUpCall", "prepareCall", "relayCall"],
  "Run a command with `call`": ["recordCall", "relayedCommand"],
  "Read any state with `state` or `export`": ["state", "openExport", "readExport", "closeExport"],
  "Use the SQL console": ["openPartRequest", "readPartResponse", "closePartRequest"],
  "Download the state, as a backup does": ["readSnapshot", "backedUp"],
  "Erase deleted data": ["surveyErasure", "tick", "compact", "purge"],
  "Change the membership, or otherwise administer": [
    "changeMembership",
    "forceMembership",
    "finalize",
    "transfer",
    "snapshot",
    "skipEntry",
    "clearAlarms"
  ],
  "Connect as a node": ["join"]
}

const tableOf = (pattern: RegExp) =>
  (pattern.exec(readFileSync(join(root, "SECURITY.md"), "utf8"))?.[0] ?? "")
    .trim().split("\n").map((line) => line.split("|").slice(1, -1).map((cell) => cell.trim()))

const [heading = [], , ...table] = tableOf(/^\| request \|.*?\n\n/ms)
const incomplete = tableOf(/^\| the node has \|.*?\n\n/ms).slice(2)

const operations = [OperatorApi, CallApi, ErasureApi].flatMap((api): ReadonlyArray<unknown> => Object.values(api))
  .filter(Schema.is(Schema.Struct({ name: Schema.String, changes: Schema.Boolean })))

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: { Get: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total) => [total + 1, total + 1], Get: (total) => total })
}

const secret = Redacted.make("the secret of the nodes")
const clientSecret = Redacted.make("the secret of the clients")
const otherSecret = Redacted.make("the next secret of the nodes")
const wrongSecret = Redacted.make("the secret of another cluster")
const authority = new Authority("cluster")

const tlsOf = (name: string, isClientOnly = false, issuer = authority): TcpOptions.Input => {
  const { certificate, key } = issuer.issue({ name, ...isClientOnly && { usages: ["clientAuth"] } })
  return { tls: { certificate, key: Redacted.make(key), ca: authority.certificate } }
}

interface Network {
  readonly name: string
  readonly make: (path: string, options: TcpOptions.Input) => Effect.Effect<Transport["Service"]>
  readonly node: TcpOptions.Input
  /** Each caller has a column of the table, credentials, and the ID with which it tries to connect as a node. */
  readonly callers: ReadonlyArray<readonly [column: string, credentials: TcpOptions.Input, id: string]>
}

const patient = { handshakeTimeout: "1 minute", idleTimeout: "1 minute" } as const

const tcp: Network["make"] = (listen, options) => Effect.orDie(TcpTransport.make({ ...options, ...patient, listen }))

const withSecrets: Pick<Network, "node" | "callers"> = {
  node: { secret, otherSecret, clientSecret },
  callers: [
    ["member", { secret }, "n2"],
    ["member", { secret: otherSecret }, "n3"],
    ["client", { secret: clientSecret }, "n4"],
    ["unknown peer", { secret: wrongSecret }, "n5"]
  ]
}

const overTcp: Network = { name: "TCP", make: tcp, ...withSecrets }

const overTls: Network = {
  name: "mutual TLS",
  make: tcp,
  node: tlsOf("n1"),
  callers: [
    ["member", tlsOf("n2"), "n2"],
    ["operator", tlsOf("operator", true), "operator"],
    ["client", tlsOf("dashboard", true), "dashboard"],
    ["client", tlsOf("n2", true), "n2"],
    ["unknown peer", tlsOf("operator", false, new Authority("another")), "operator"]
  ]
}

const overSockets: Network = {
  name: "sockets",
  make: (address, options) =>
    Effect.map(
      overUnix(address.replace("unix:", ""), { ...options, ...patient, secret: options.secret ?? secret }),
      (place) => place.transport
    ),
  ...withSecrets
}

const addressOn = (network: Network) =>
  network === overSockets
    ? Effect.map(temporaryDirectory, (directory) => `unix:${join(directory, "socket")}`)
    : Effect.map(freePorts(1), ([port]) => `127.0.0.1:${port}`)

interface Settings {
  readonly allows?: Replicated.Allowed
  readonly allowsRemoteChanges?: boolean
}

/** Starts the sole voter `n1`. */
const start = Effect.fnUntraced(function*(
  network: Network,
  settings: Settings = {},
  wrap = (transport: Transport["Service"]) => transport
) {
  const address = yield* addressOn(network)
  const services = yield* Layer.build(RaftNode.layer([Counter.layer, Sql.service({ allows: ["read"] })], {
    ...settings,
    directory: yield* temporaryDirectory,
    id: "n1",
    members: [{ id: "n1", address }],
    exitOnFatal: false,
    transport: Layer.succeed(Transport, wrap(yield* network.make(address, network.node)))
  }))
  return { address, services, add: Effect.orDie(Context.get(services, Counter).Add()) }
})

type Node = Effect.Success<ReturnType<typeof start>>

/** Sends a request, and returns the response. It is empty if the node refuses the connection. */
type Send = (request: object) => Effect.Effect<string>

const sender = (notes: Notes): Send => (request) =>
  Effect.callback((resume) => {
    notes.listen((note) => resume(Effect.succeed(RequestFraming.decode(note)?.[1] ?? "")))
    if (!notes.send("n1", RequestFraming.encode(1, JSON.stringify(request)))) resume(Effect.succeed(""))
  })

interface Caller {
  readonly client: Send
  readonly operator: Send
  readonly join: Effect.Effect<boolean>
  /** Whether `Sql.route` serves a statement. Other callers reach SQL as a part. */
  readonly sql?: Effect.Effect<boolean>
}

const self = { cluster: "raft", incarnation: 0, attributes: {} }

const connect = Effect.fnUntraced(
  function*(network: Network, { address }: Node, options: TcpOptions.Input, id: string) {
    const transport = yield* network.make(yield* addressOn(network), options)
    const { dial, notes } = yield* transport.join({ ...self, node: `client-${id}`, isClient: true }, () => {})
    assert.isDefined(dial)
    yield* Effect.ignore(dial({ address }))
    const channel = share(notes)
    // This peer has no log. The node says so, with the reason `Origin`, only after it has accepted the credentials.
    const joins = Effect.gen(function*() {
      const outcome = yield* Deferred.make<boolean>()
      const logger = Logger.make(({ fiber }) =>
        Deferred.doneUnsafe(
          outcome,
          Effect.succeed(fiber.getRef(References.CurrentLogAnnotations)["reason"] === "Origin")
        )
      )
      const node = yield* transport.join({ ...self, node: id }, () => {}).pipe(
        Effect.provideService(Logger.CurrentLoggers, new Set([logger])),
        Effect.provideService(References.MinimumLogLevel, "Info")
      )
      yield* node.setMembers([{ id: "n1", address }])
      return yield* Deferred.await(outcome)
    }).pipe(Effect.scoped, Effect.orElseSucceed(() => false))
    return { client: sender(channel("clients")), operator: sender(channel("operators")), join: joins } satisfies Caller
  }
)

const overHttp = Effect.fnUntraced(function*({ services }: Node, { allows }: Settings) {
  const [port] = yield* freePorts(1)
  const routes = Layer.merge(
    ClientRoute.layer("/raft", { allows: allows ?? (() => true) }),
    Sql.route("/sql", { allows: allows === undefined ? ["read"] : [] })
  )
  yield* Layer.build(
    HttpRouter.serve(routes, { disableLogger: true }).pipe(
      Layer.provide([Layer.succeedContext(services), NodeHttpServer.layer(createServer, { host: "127.0.0.1", port })])
    )
  )
  const send: Send = (request) =>
    Effect.promise(async () => {
      const init = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(request) }
      const text = await (await fetch(`http://127.0.0.1:${port}/raft`, init)).text()
      return text.includes("this is not an effect-raft request") ? "" : text
    })
  const sql = Effect.isSuccess(SqlClient.SqlClient.use((sql) => sql`SELECT 1`)).pipe(
    Effect.provide(Sql.layerHttp({ urls: [`http://127.0.0.1:${port}/sql`] }))
  )
  return { client: send, operator: send, join: Effect.succeed(false), sql } satisfies Caller
})

const wait = 5000
const query = { see: ["app/Counter", "Get", {}], seen: 0, wait }
let requests = 0

const isServed = Effect.fnUntraced(function*(request: string, caller: Caller, node: Node) {
  const key = String(++requests).padStart(16, "0")
  const has = (part: string, body: object) => Effect.map(caller.client(body), (text) => text.includes(part))
  const command = { do: [["app/Counter", "Add", {}]], key, first: 1, wait, speaks: ClientMessages.speaks }
  if (request === "sql" && caller.sql !== undefined) return yield* caller.sql
  switch (request) {
    case "join":
      return yield* caller.join
    case "who":
      return yield* has("\"members\"", { who: "members" })
    case "do":
      return yield* has("\"ok\"", command)
    case "relayedCommand": {
      const payload = { request: JSON.stringify(command), showsRedacted: false }
      return (yield* caller.operator({ ask: "relayCall", payload })).includes("\\\"ok\\\"")
    }
    case "see":
      return yield* has("\"ok\"", query)
    case "any":
      return yield* has("\"ok\"", { any: [{ ...query, unlike: "" }], poll: key, wait })
    case "tell": {
      const after = ClientMessages.readResponse(yield* caller.client({ tell: "app/Counter", wait: 0 }))?.at
      yield* node.add
      return yield* has("\"Applied\"", { tell: "app/Counter", after, wait })
    }
    case "sql":
    case "part": {
      const text = yield* caller.client({ part: "effect-raft/Sql", call: key, start: { body: "" }, wait })
      return text !== "" && !text.includes("\"absent\"")
    }
  }
  // No operation accepts this payload or key, so the node checks the caller's rights and runs nothing.
  const forms = operations.some(({ changes, name }) => name === request && changes)
    ? [{ open: request }, { do: request, payload: null, key: 0, wait: 0 }]
    : [{ ask: request, payload: null }]
  return (yield* Effect.forEach(forms, caller.operator)).some((text) => text !== "" && !text.includes("\"allowed\""))
})

/** Compares a caller's results with a column. A cell that names a setting means "yes, unless it forbids that". */
const check = Effect.fnUntraced(
  function*(
    column: string,
    caller: Caller,
    node: Node,
    settings: Settings,
    exceptions: Readonly<Record<string, boolean>> = {}
  ) {
    const expected: Record<string, boolean> = {}
    const actual: Record<string, boolean> = {}
    for (const row of table) {
      const cell = row[heading.indexOf(column)] ?? ""
      assert.include(["yes", "no", "`allows`", "`allowsRemoteChanges`"], cell)
      for (const request of rows[row[0] ?? ""] ?? []) {
        expected[request] = cell !== "no" && !Object.hasOwn(settings, cell.replaceAll("`", ""))
        actual[request] = yield* isServed(request, caller, node)
      }
    }
    assert.deepStrictEqual(actual, { ...expected, ...exceptions }, `${column}, with ${JSON.stringify(settings)}`)
  }
)

const allSettings: ReadonlyArray<Settings> = [{}, { allows: [] }, { allowsRemoteChanges: false }]

it("SECURITY.md has a row for every kind of request, and a column for every kind of caller", () => {
  const ofClients = ClientMessages.Request.members.map(({ fields }) => Object.keys(fields)[0])
  const others = ["join", "relayedCommand", "sql"]
  assert.sameMembers(Object.values(rows).flat(), [...ofClients, ...operations.map(({ name }) => name), ...others])
  assert.deepStrictEqual(table.map(([request]) => request), Object.keys(rows))
  assert.sameMembers(heading.slice(1), [...new Set(overTls.callers.map(([column]) => column)), "HTTP client"])
})

it.live.each([overTcp, overTls, overSockets])(
  "each caller has the rights of its column over $name",
  (network) =>
    Effect.forEach(
      allSettings,
      Effect.fnUntraced(function*(settings) {
        const node = yield* start(network, settings)
        yield* Context.get(node.services, Raft).addLearner({ id: "n2", address: yield* addressOn(network) })
        for (const [column, credentials, id] of network.callers) {
          yield* Effect.scoped(
            Effect.flatMap(connect(network, node, credentials, id), (caller) => check(column, caller, node, settings))
          )
        }
        if (network === overTcp) yield* check("HTTP client", yield* overHttp(node, settings), node, settings)
      }),
      { concurrency: "unbounded" }
    ).pipe(quiet)
)

/** The credentials that the first two columns of the table of incomplete credentials name. */
const described: Readonly<Record<string, TcpOptions.Input>> = {
  "only the client secret": { clientSecret },
  "mutual TLS": overTls.node,
  "mutual TLS and the client secret": { ...overTls.node, clientSecret },
  "mutual TLS and both secrets": { ...overTls.node, secret, clientSecret },
  "the client secret": { secret: clientSecret },
  "a certificate without an extended key usage": tlsOf("shop"),
  "such a certificate and the client secret": { ...tlsOf("shop"), secret: clientSecret }
}

it("SECURITY.md has a row for each of the incomplete credentials", () => {
  assert.sameMembers([...new Set(incomplete.flatMap((row) => row.slice(0, 2)))], Object.keys(described))
})

it.live.each(incomplete.map(([node = "", application = "", result]) => ({ node, application, result })))(
  "a node has $node, and an application has $application",
  ({ application, node: ofNode, result }) =>
    Effect.gen(function*() {
      const network = { ...overTcp, node: described[ofNode] ?? {} }
      if (result === "The node exits with code 78.") {
        return assert.strictEqual(Runtime.getErrorExitCode(yield* Effect.flip(start(network))), 78)
      }
      const node = yield* start(network)
      // A new cluster defers a client's first command until its service is enabled, and `check` does not retry.
      yield* node.add
      const caller = yield* connect(network, node, described[application] ?? {}, "shop")
      if (result === "The application is a client.") return yield* check("client", caller, node, {})
      assert.strictEqual(result, "The node refuses the application.")
      // The certificate remains valid for a node, which presents no client secret.
      const { join } = yield* connect(network, node, tlsOf("shop"), "shop")
      yield* check("unknown peer", { ...caller, join }, node, {}, { join: true })
    }).pipe(quiet)
)

it.live("a client with a new member's certificate fails over to a node that knows that member", () =>
  Effect.gen(function*() {
    // A node that has not joined yet knows no member but itself, as does one that lags.
    const unaware = yield* addressOn(overTls)
    yield* (yield* tcp(unaware, tlsOf("n3"))).join({ ...self, node: "n3" }, () => {})
    const { address, services } = yield* start(overTls)
    yield* Context.get(services, Raft).addLearner({ id: "n2", address: yield* addressOn(overTls) })
    const warnings: Array<string> = []
    const add = Counter.use((counter) => counter.Add()).pipe(
      Effect.provide(
        Replicated.client([Counter], { members: [{ address: unaware }, { address }] }).pipe(
          Layer.provide(TcpTransport.layerClient(tlsOf("n2"))),
          Layer.provideMerge(Logger.layer([Logger.make(({ message }) => void warnings.push(String(message)))]))
        )
      ),
      Effect.provideService(References.MinimumLogLevel, "Warn")
    )
    // Each new client starts at a random member.
    for (let total = 1; total <= 30 && warnings.length === 0; total++) assert.strictEqual(yield* add, total)
    assert.include(warnings.join(), "could also serve a node")
  }).pipe(quiet))

const refusalOf = Effect.fnUntraced(function*({ address }: Node, options: TcpOptions.Input) {
  const operator = yield* Effect.provide(Operator.connect({ members: [{ address }] }), TcpTransport.layer(options))
  assert.strictEqual((yield* operator.node(address).status).id, "n1")
  return (yield* Effect.flip(operator.node(address).snapshot)).message
})

it.live("a certificate for any other name is a client's, even with the nodes' secret", () =>
  Effect.gen(function*() {
    const node = yield* start({ ...overTls, node: { ...overTls.node, secret, clientSecret } })
    assert.include(yield* refusalOf(node, { ...tlsOf("laptop"), secret }), "a certificate for the name `operator`")
    assert.include(yield* refusalOf(node, { ...tlsOf("operator"), secret: clientSecret }), "RAFT_TCP_SECRET")
  }).pipe(quiet))

it.live("a wrapper that forwards too few arguments makes every caller a client", () =>
  Effect.gen(function*() {
    const shortened = (notes: Notes): Notes => ({
      ...notes,
      listen: (receive) => notes.listen((note, from, isClient) => receive(note, from, isClient))
    })
    const node = yield* start(overTcp, {}, (transport: Transport["Service"]): Transport["Service"] => ({
      join: (own, receive) =>
        Effect.map(transport.join(own, receive), (all) => ({ ...all, ...all.notes && { notes: shortened(all.notes) } }))
    }))
    assert.include(yield* refusalOf(node, { secret }), "must pass `isOperator`")
  }).pipe(quiet))

it.live.each([
  { form: "list", allows: ["app/Counter.Get", "effect-raft/Sql"] },
  {
    form: "predicate",
    allows: ({ kind, service }: Replicated.Use) => kind === "query" || service === "effect-raft/Sql"
  }
])("a $form makes a dashboard read-only", ({ allows }) =>
  Effect.gen(function*() {
    const { address, services } = yield* start(overTcp, { allows })
    yield* Context.get(services, SqlClient.SqlClient)`CREATE TABLE orders AS SELECT 1 AS id`
    const dashboard = yield* Layer.build(
      Sql.layerClient().pipe(
        Layer.provideMerge(Replicated.client([Counter, Sql.Remote], { members: [{ address }] })),
        Layer.provide(TcpTransport.layerClient({ clientSecret }))
      )
    )
    const [counter, sql] = [Context.get(dashboard, Counter), Context.get(dashboard, SqlClient.SqlClient)]
    assert.include(String(yield* Effect.exit(counter.Add())), "remote clients may not use app/Counter.Add")
    yield* Effect.flip(sql`DELETE FROM orders`)
    assert.deepStrictEqual([yield* counter.Get(), yield* sql`SELECT id FROM orders`], [0, [{ id: 1 }]])
  }).pipe(quiet))
