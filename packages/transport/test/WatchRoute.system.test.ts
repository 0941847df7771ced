import * as WatchRoute from "@effect-raft/transport/WatchRoute"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, HashMap, Layer, Option, Result, Schema, Scope } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Replicated from "effect-raft/Replicated"
import { HttpRouter } from "effect/http"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import { createServer } from "node:http"
import { quiet } from "./loneNode.ts"

class Owner extends Schema.Class<Owner>("Owner")({ user: Schema.String }) {}

class Flags extends Replicated.Service<Flags>()("app/Flags", {
  state: Schema.HashMap(Schema.String, Schema.String),
  commands: { Set: Replicated.command({ payload: { name: Schema.String, text: Schema.String } }) },
  queries: {
    Get: Replicated.query({ payload: { name: Schema.String }, success: Schema.Option(Schema.String) }),
    Find: Replicated.query({ payload: { name: Schema.String }, success: Schema.String, error: Schema.String }),
    Now: Replicated.query({ success: Schema.Finite }),
    Some: Replicated.query({
      payload: { count: Schema.Int, user: Schema.optionalKey(Schema.String) },
      success: Schema.String
    }),
    Renamed: Replicated.query({
      payload: Schema.Struct({ user: Schema.String }).pipe(Schema.encodeKeys({ user: "u" })),
      success: Schema.String
    }),
    Either: Replicated.query({
      payload: Schema.Union([Owner, Schema.Struct({ team: Schema.String })]),
      success: Schema.String
    })
  }
}) {
  static readonly layer = Flags.toLayer(HashMap.empty(), {
    Set: (flags, { name, text }) => [HashMap.set(flags, name, text), undefined],
    Get: (flags, { name }) => HashMap.get(flags, name),
    Find: (flags, { name }) => Result.fromOption(HashMap.get(flags, name), () => "unset"),
    Now: (_flags, _payload, _position, now) => now,
    Some: (_, { count, user }) => `${count} of ${user}`,
    Renamed: (_, { user }) => user,
    Either: () => ""
  })
}

const node = Flags.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
  Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]),
  Layer.provide(MemoryNetwork.layer())
)

const user = HttpServerRequest.use(({ headers }) => Effect.succeed(headers["x-user"]))
const routes = Layer.mergeAll(
  WatchRoute.layer("/flags/:name", Flags, "Get"),
  WatchRoute.layer("/find/:name", Flags, "Find"),
  WatchRoute.layer("/now", Flags, "Now", { refreshInterval: "100 millis" }),
  WatchRoute.layer("/seconds", Flags, "Now"),
  WatchRoute.layer("/few/:name", Flags, "Get", { maxStreams: 1 }),
  WatchRoute.layer("/some", Flags, "Some", { fields: { user } }),
  WatchRoute.layer("/some/:user", Flags, "Some", { fields: { user } }),
  WatchRoute.layer("/null", Flags, "Some", { fields: { count: Effect.succeed("1"), user: Effect.succeed(null) } }),
  WatchRoute.layer("/named/:name", Flags, "Get", { hosts: ["app.example"] })
)

const serve = Effect.gen(function*() {
  const server = createServer()
  const services = yield* Layer.build(
    HttpRouter.serve(routes, { disableLogger: true, disableListenLog: true }).pipe(
      Layer.provideMerge(node),
      Layer.provide(NodeHttpServer.layer(() => server, { host: "127.0.0.1", port: 0 }))
    )
  )
  const address = server.address()
  const url = `http://127.0.0.1:${typeof address === "object" ? address?.port : undefined}`
  return { url, server, flags: Context.get(services, Flags) }
})

/** Opens a stream, and returns a function that reads up to the next event with data. */
const open = Effect.fnUntraced(function*(url: string, headers: Record<string, string> = {}) {
  const control = new AbortController()
  yield* Effect.addFinalizer(() => Effect.sync(() => control.abort()))
  const response = yield* Effect.promise(() => fetch(url, { headers, signal: control.signal }))
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
  let text = ""
  const event = Effect.promise(async () => {
    for (;;) {
      const found = /(?:event: (\w+)\n)?id: ([^\n]*)\ndata: ([^\n]*)\n\n/.exec(text)
      if (found !== null) {
        text = text.slice(found.index + found[0].length)
        return { type: found[1] ?? "message", id: found[2]!, data: JSON.parse(found[3]!) }
      }
      const { done, value } = await reader.read()
      if (done) return { id: "the end", data: text }
      text += value
    }
  })
  return { response, event, close: Effect.sync(() => control.abort()) }
})

describe("a watched query as server-sent events", () => {
  it.live("sends the result and each update, whatever characters they contain", () =>
    Effect.gen(function*() {
      const { flags, url } = yield* serve
      const { event, response } = yield* open(`${url}/flags/a%20b`)
      assert.strictEqual(response.headers.get("content-type"), "text/event-stream")
      assert.strictEqual(response.headers.get("cache-control"), "no-store, no-transform")
      assert.deepStrictEqual((yield* event).data, { _tag: "None" })
      for (const text of ["line\n\ndata: 1\r\nid: x", "\u2028<script>", ""]) {
        yield* flags.Set({ name: "a b", text })
        assert.deepStrictEqual((yield* event).data, { _tag: "Some", value: text })
      }
    }).pipe(quiet))

  it.live.each(["now", "seconds"])(
    "sends results that only time has changed, at /%s",
    (path) =>
      Effect.gen(function*() {
        const { event } = yield* open(`${(yield* serve).url}/${path}`)
        const [first, second, third] = yield* Effect.all([event, event, event])
        assert.isAbove(second.data, first.data)
        assert.isAbove(third.data, second.data)
      }).pipe(quiet)
  )

  it("rejects an invalid refresh interval before it serves a request", () => {
    assert.throws(() => WatchRoute.layer("/now", Flags, "Now", { refreshInterval: 0 }), /refreshInterval.* is 0 ms/)
  })

  it.live("sends a declared error as a failure event, and continues with a result that has the same JSON", () =>
    Effect.gen(function*() {
      const { flags, url } = yield* serve
      const first = yield* open(`${url}/find/a`)
      const failure = yield* first.event
      assert.include(failure, { type: "failure", data: "unset" })
      const reconnected = yield* open(`${url}/find/a`, { "last-event-id": failure.id })
      yield* flags.Set({ name: "b", text: "unrelated" })
      yield* flags.Set({ name: "a", text: "unset" })
      for (const { event } of [first, reconnected]) assert.include(yield* event, { type: "message", data: "unset" })
    }).pipe(quiet))

  it.live("sends a reconnecting browser only changed results", () =>
    Effect.gen(function*() {
      const { flags, url } = yield* serve
      yield* flags.Set({ name: "a", text: "1" })
      const first = yield* open(`${url}/flags/a`)
      const { id } = yield* first.event
      yield* first.close
      const second = yield* open(`${url}/flags/a`, { "last-event-id": id })
      yield* Effect.delay(flags.Set({ name: "a", text: "2" }), 100).pipe(Effect.forkScoped)
      assert.deepStrictEqual((yield* second.event).data, { _tag: "Some", value: "2" })
    }).pipe(quiet))

  it.live("takes numbers from the URL, and the user from the fields option", () =>
    Effect.gen(function*() {
      const { url } = yield* serve
      const some = yield* open(`${url}/some?count=3&user=bob`, { "x-user": "ann" })
      assert.strictEqual((yield* some.event).data, "3 of ann")
      for (const search of ["", "?count=x", "?count=1&count=2"]) {
        const { response } = yield* open(`${url}/some${search}`, { "x-user": "ann" })
        assert.strictEqual(response.status, 400, search)
      }
      assert.strictEqual((yield* open(`${url}/named/a`)).response.status, 403)
    }).pipe(quiet))

  it.live("refuses a request for which the server has no value, although the URL has one", () =>
    Effect.gen(function*() {
      const { url } = yield* serve
      for (const path of ["some?count=3", "some?count=3&user=bob", "some/bob?count=3", "null?user=bob"]) {
        assert.strictEqual((yield* Effect.promise(() => fetch(`${url}/${path}`))).status, 403, path)
      }
      const own = yield* open(`${url}/some/bob?count=3`, { "x-user": "ann" })
      assert.strictEqual((yield* own.event).data, "3 of ann")
    }).pipe(quiet))

  it.each<[string, unknown]>([
    ["one effect for all names", Effect.succeed({ user: "ann" })],
    ["a function", () => ({ user })],
    ["a map", new Map([["user", user]])],
    ["a list", [user]],
    ["null", null],
    ["a name without an effect", { user: undefined }]
  ])("does not start if fields is %s", (_, fields) => {
    const start = () => Reflect.apply(WatchRoute.layer, undefined, ["/some", Flags, "Some", { fields }])
    assert.throws(start, /WatchRoute \/some needs one effect for each name.*\{ user: userOfRequest \}/)
  })

  it.each(
    [["Some", "user", "userId"], ["Renamed", "u", "user"], ["Either", "user", "owner"]] as const
  )("starts for %s with the field %s, but not with %s, which the payload ignores", (query, known, unknown) => {
    WatchRoute.layer("/some", Flags, query, { fields: { [known]: user } })
    assert.throws(() => WatchRoute.layer("/some", Flags, query, { fields: { [unknown]: user } }), /has no such field/)
  })

  it.live("rejects a client beyond maxStreams, and lets it reconnect later", () =>
    Effect.gen(function*() {
      const { url } = yield* serve
      const first = yield* open(`${url}/few/a`)
      yield* first.event
      const { event, response } = yield* open(`${url}/few/a`)
      assert.strictEqual(response.status, 200)
      const { data, id } = yield* event
      assert.strictEqual(id, "the end")
      assert.match(data, /^: the limit of 1 streams is reached\nretry: \d{5}\n\n$/)
      yield* first.close
      // The server detects the first client's disconnect after a short delay.
      const next = Effect.flatMap(Effect.delay(open(`${url}/few/a`), 20), (page) => page.event)
      const admitted = yield* Effect.repeat(next, { while: (each) => each.id === "the end", times: 200 })
      assert.deepStrictEqual(admitted.data, { _tag: "None" })
    }).pipe(quiet))

  it.live("does not block a closing server", () =>
    Effect.gen(function*() {
      const scope = yield* Scope.make()
      const { url } = yield* Scope.provide(serve, scope)
      const { event } = yield* open(`${url}/flags/a`, { origin: url })
      yield* event
      const closed = yield* Effect.timeoutOption(Scope.close(scope, Exit.void), 2500)
      assert.isTrue(Option.isSome(closed))
      assert.strictEqual((yield* event).id, "the end")
    }).pipe(quiet))
})
