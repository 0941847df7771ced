import * as ClientRoute from "@effect-raft/transport/ClientRoute"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Layer, Schema, Scope } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Replicated from "effect-raft/Replicated"
import { HttpRouter, HttpServerRequest, HttpServerResponse } from "effect/http"
import { createServer } from "node:http"
import { quiet } from "./loneNode.ts"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: {}
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total, { amount }) => [total + amount, total + amount] })
}

/** A node of a cluster with these addresses, whose hosts are the allowed origins. */
const nodeOf = (addresses: ReadonlyArray<string>) => {
  const members = addresses.map((address, index) => ({ id: `n${index + 1}`, address }))
  return Counter.layer({ id: "n1", bootstrap: { members } }).pipe(
    Layer.provide(MemoryStorage.layer),
    Layer.provide(MemoryNetwork.layerTransport),
    Layer.provide(MemoryNetwork.layer())
  )
}

/** A custom route that does not use this module. */
const plainRoute = HttpRouter.add(
  "POST",
  "/raft",
  Effect.gen(function*() {
    const request = yield* HttpServerRequest.HttpServerRequest
    return HttpServerResponse.text(yield* Replicated.handleRequest(yield* request.text, { allows: () => true }))
  })
)

/** Serves a route until the scope closes, and returns its URL. */
const serve = Effect.fnUntraced(function*(
  route: typeof plainRoute | ReturnType<typeof ClientRoute.layer>,
  addresses: ReadonlyArray<string> = ["n1:7101"],
  server = createServer()
) {
  yield* Layer.build(
    HttpRouter.serve(route, { disableLogger: true, disableListenLog: true }).pipe(
      Layer.provide([nodeOf(addresses), NodeHttpServer.layer(() => server, { host: "127.0.0.1", port: 0 })])
    )
  )
  const address = server.address()
  return `http://127.0.0.1:${typeof address === "object" ? address?.port : undefined}/raft`
})

const json = { "content-type": "application/json" }
const who = JSON.stringify({ who: "members" })

const send = (url: string, init: RequestInit) =>
  Effect.promise(() => fetch(url, { method: "POST", body: who, ...init }))

describe("ClientRoute", () => {
  it("needs `allows`, even without a type check", () => {
    for (const options of [undefined, {}, { allows: undefined }, { allows: "app/Counter" }]) {
      assert.throws(
        () => ClientRoute.layer("/raft", options as never),
        /the ClientRoute \/raft needs `allows`: list what/
      )
    }
  })

  it.live("serves clients", () =>
    Effect.gen(function*() {
      const url = yield* serve(ClientRoute.layer("/raft", { allows: () => true }))
      const client = Context.get(yield* Layer.build(Replicated.clientHttp([Counter], { urls: [url] })), Counter)
      assert.strictEqual(yield* client.Add({ amount: 3 }), 3)
    }).pipe(quiet))

  it.live("treats an operator's requests like any unknown request", () =>
    Effect.gen(function*() {
      const url = yield* serve(ClientRoute.layer("/raft", { allows: () => true }))
      const responseTo = Effect.fnUntraced(function*(request: object) {
        const response = yield* send(url, { headers: json, body: JSON.stringify(request) })
        return yield* Effect.promise(() => response.text())
      })
      const rejection = "this is not an effect-raft request"
      assert.notInclude(yield* responseTo({ who: "members" }), rejection)
      const payload = { service: "app/Counter", name: "Add", id: 0, number: 0, request: who, showsRedacted: true }
      for (const name of ["services", "state", "openExport", "readExport", "lookUpCall", "relayCall"]) {
        for (const request of [{ ask: name, payload }, { open: name }, { do: name, payload, key: 0, wait: 0 }]) {
          assert.include(yield* responseTo(request), rejection, JSON.stringify(request))
        }
      }
    }).pipe(quiet))

  it.live("applies the permissions of the signed-in user", () =>
    Effect.gen(function*() {
      const allows = HttpServerRequest.HttpServerRequest.use(({ headers }) =>
        Effect.succeed(headers["cookie"] === "user=ann" ? ["app/Counter.Add"] : undefined)
      )
      const url = yield* serve(ClientRoute.layer("/raft", { allows }))
      const addAs = Effect.fnUntraced(function*(cookie: string) {
        const client = Replicated.clientHttp([Counter], { urls: [url], headers: { cookie } })
        return yield* Effect.exit(Context.get(yield* Layer.build(client), Counter).Add({ amount: 3 }))
      })
      assert.deepStrictEqual(yield* addAs("user=ann"), Exit.succeed(3))
      assert.include(String(yield* addAs("user=bob")), "browser clients may not use app/Counter.Add")
    }).pipe(quiet))

  it.live("lets browser clients from another port read the responses of a custom route", () =>
    Effect.gen(function*() {
      const url = yield* serve(plainRoute)
      const allowed = Effect.fnUntraced(function*(origin: string) {
        const { headers, status } = yield* send(url, { headers: { "content-type": "text/plain", origin } })
        assert.strictEqual(status, 200)
        return headers.get("access-control-allow-origin")
      })
      assert.strictEqual(yield* allowed("http://127.0.0.1:8101"), "http://127.0.0.1:8101")
      for (const origin of ["http://127.0.0.2:8101", "https://127.0.0.1.example", "null"]) {
        assert.isNull(yield* allowed(origin), origin)
      }
    }).pipe(quiet))

  it.live("reports the allowed origins in CORS headers", () =>
    Effect.gen(function*() {
      const url = yield* serve(
        ClientRoute.layer("/raft", { allows: () => true, origins: ["https://app.example"] }),
        ["n1.example:7101", "[2001:db8::1]:7101", "unix:/run/n3"]
      )
      const allowed = ["http://127.0.0.1:1", "https://n1.example", "http://[2001:db8::1]:8101", "https://app.example"]
      for (const origin of [...allowed, "https://evil.example", "http://app.example", "null"]) {
        const asked = {
          origin,
          "access-control-request-method": "POST",
          "access-control-request-headers": "content-type"
        }
        const before = yield* send(url, { method: "OPTIONS", headers: asked, body: null })
        const after = yield* send(url, { headers: { ...json, origin } })
        const expected = allowed.includes(origin) ? origin : null
        for (const { headers } of [before, after]) {
          assert.strictEqual(headers.get("access-control-allow-origin"), expected)
        }
        assert.strictEqual(before.headers.get("access-control-allow-headers"), "content-type")
        assert.strictEqual(before.headers.get("access-control-allow-methods"), "POST")
        assert.strictEqual(after.headers.get("access-control-expose-headers"), "retry-after")
      }
    }).pipe(quiet))

  it.live("rejects content types that any site could send without a preflight", () =>
    Effect.gen(function*() {
      const url = yield* serve(ClientRoute.layer("/raft", { allows: () => true }))
      for (const type of ["text/plain", "application/x-www-form-urlencoded", "text/plain; application/json"]) {
        assert.strictEqual((yield* send(url, { headers: { "content-type": type } })).status, 415)
      }
      const { headers, status } = yield* send(url, { headers: json, body: who.padEnd(2 ** 24) })
      assert.deepStrictEqual([status, headers.get("content-type")], [200, "application/json"])
      assert.strictEqual((yield* send(url, { headers: json, body: "x".repeat(2 ** 24 + 1) })).status, 413)
    }).pipe(quiet))

  it.live("serves only the configured host names, if any are set", () =>
    Effect.gen(function*() {
      for (
        const [hosts, expected] of [[["127.0.0.1", "app.example"], 200], [["App.Example"], 403], [[], 403]] as const
      ) {
        const url = yield* serve(ClientRoute.layer("/raft", { allows: () => true, hosts }))
        assert.strictEqual((yield* send(url, { headers: json })).status, expected, hosts.join())
      }
    }).pipe(quiet))

  const routes = [
    ["of this module", ClientRoute.layer("/raft", { allows: () => true })],
    ["that calls `answer`", plainRoute]
  ] as const
  for (const [name, route] of routes) {
    it.live(`${name} does not make a closing server wait for its clients`, () =>
      Effect.gen(function*() {
        const scope = yield* Scope.make()
        const server = createServer()
        const url = yield* Scope.provide(serve(route, undefined, server), scope)
        const read = new Promise((resolve) => server.once("request", (request) => request.once("end", resolve)))
        const poll = () => send(url, { headers: json, body: JSON.stringify({ tell: "app/Counter", wait: 10_000 }) })
        const held = yield* Effect.forkChild(
          Effect.flatMap(poll(), (response) => Effect.promise(() => response.json()))
        )
        yield* Effect.promise(() => read)
        // From here on, the request waits for nothing external to this process.
        yield* Effect.sleep(100)
        const closed = yield* Effect.timeoutOption(Scope.close(scope, Exit.void), 2500)
        assert.strictEqual(closed._tag, "Some")
        assert.deepInclude(yield* Fiber.join(held), { not: "now" })
      }).pipe(quiet))
  }
})
