/** Stored rows as JSON on the production layer: over TCP, on both HTTP routes, and from the handler of an `HttpApi`. */
import { RaftNode } from "@effect-raft/node"
import { TcpTransport } from "@effect-raft/transport"
import * as ClientRoute from "@effect-raft/transport/ClientRoute"
import * as QueryResponse from "@effect-raft/transport/QueryResponse"
import * as WatchRoute from "@effect-raft/transport/WatchRoute"
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import { assert, it, vi } from "@effect/vitest"
import { Context, DateTime, Effect, Layer, Option, Result, Schema, SchemaGetter, Stream } from "effect"
import type * as Core from "effect-raft"
import { RaftError, Replicated, Table } from "effect-raft"
import type * as QueryJson from "effect-raft/integration/QueryJson"
import { FetchHttpClient, HttpRouter, HttpServer, HttpServerResponse } from "effect/http"
import { HttpApi, HttpApiBuilder, HttpApiClient, HttpApiEndpoint, HttpApiGroup, HttpApiSchema } from "effect/http-api"
import { createServer } from "node:http"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { secondCopy } from "../../../test/fixtures/secondCopy.ts"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
import { hashOfReply } from "../../raft/src/internal/remote/protocol/resultHash.ts"

class Post extends Schema.Class<Post>("Post")({ title: Schema.NonEmptyString, editedAt: Schema.DateTimeUtc }) {}
class Empty extends Schema.TaggedError<Empty>()("Empty", {}, { httpApiStatus: 404 }) {}

const Posts = Table.schema(Schema.Int, Post, { indexes: { byTitle: (post) => [post.title] } })
const Page = Schema.Struct({ entries: Schema.Array(Schema.Tuple([Schema.Int, Post])), size: Schema.Int })

const definition = {
  // Bytes cannot be frozen, so a local caller receives copies of the rows.
  state: Schema.Struct({ posts: Posts, logo: Schema.Uint8Array }),
  commands: {
    Put: Replicated.command({ payload: { id: Schema.Int, post: Post }, success: Schema.NullOr(Post) })
  },
  queries: {
    Page: Replicated.query({ success: Page, error: Empty })
  }
}

class Blog extends Replicated.Service<Blog>()("test/Blog", definition) {
  static readonly layer = Blog.toLayer(
    { posts: Table.empty(Posts), logo: Uint8Array.of(1) },
    {
      Put: (state, { id, post }) => [
        { ...state, posts: Table.set(state.posts, id, post) },
        Option.getOrNull(Table.get(state.posts, id))
      ],
      Page: ({ posts }) =>
        Table.size(posts) === 0
          ? Result.fail(new Empty())
          : { entries: Table.page(posts, "byTitle", { limit: 50 }).entries, size: Table.size(posts) }
    }
  )
}

class Api extends HttpApi.make("api").add(
  HttpApiGroup.make("blog").add(
    HttpApiEndpoint.get("cached", "/cached", { success: Page, error: [Empty, ...RaftError.all] }),
    HttpApiEndpoint.get("plain", "/plain", { success: Page, error: [Empty, ...RaftError.all] })
  )
) {}

const { cached } = Api.groups.blog.endpoints

const handlers = HttpApiBuilder.group(Api, "blog", (group) =>
  group
    .handle("cached", ({ endpoint }) => QueryResponse.json(Api, endpoint, Blog, "Page"))
    .handle("plain", () => Blog.use((blog) => blog.Page())))

const routes = Layer.mergeAll(
  HttpApiBuilder.layer(Api).pipe(Layer.provide(handlers)),
  ClientRoute.layer("/raft", { allows: ["test/Blog"] }),
  WatchRoute.layer("/watch", Blog, "Page")
)

const start = Effect.gen(function*() {
  const members = (yield* freePorts(1)).map((port) => ({ id: "n1", address: `127.0.0.1:${port}` }))
  const node = RaftNode.serve([Blog.layer]).pipe(
    Layer.provide([RaftNode.layerFiles, RaftNode.layerTcp()]),
    Layer.provide(RaftNode.layerSettings({ directory: yield* temporaryDirectory, id: "n1", members }))
  )
  const local = yield* Layer.build(
    HttpRouter.serve(routes, { disableLogger: true, disableListenLog: true }).pipe(
      Layer.provideMerge(NodeHttpServer.layer(() => createServer(), { port: 0, host: "127.0.0.1" })),
      Layer.provideMerge(node)
    )
  )
  const url = HttpServer.formatAddress(Context.get(local, HttpServer.HttpServer).address)
  const tcp = yield* Layer.build(Layer.provide(Replicated.client([Blog], { members }), TcpTransport.layerClientConfig))
  const http = yield* Layer.build(Replicated.clientHttp([Blog], { urls: [`${url}/raft`] }))
  return { http, local, tcp, url }
})

const postOf = (title: string) => new Post({ title, editedAt: DateTime.makeUnsafe(1.8e12) })

const get = (url: string) => Effect.promise(async () => (await fetch(url)).text())

const firstEvent = (url: string) =>
  Effect.promise(async () => {
    let text = ""
    for await (const chunk of (await fetch(url)).body?.pipeThrough(new TextDecoderStream()) ?? []) {
      text += chunk
      if (/data: .*\n\n/.test(text)) break
    }
    return /id: (.*)\ndata: (.*)\n\n/.exec(text)?.slice(1)
  })

/** Counts how often posts were serialized within a page or a reply, instead of being copied from the cache. */
const spyOnPosts = Effect.acquireRelease(
  Effect.sync(() => vi.spyOn(JSON, "stringify")),
  (spy) => Effect.sync(() => spy.mockRestore())
).pipe(Effect.map((spy) => () => {
  const texts = spy.mock.results.map(({ value }) => String(value))
  spy.mockClear()
  return texts.filter((text) => /"(?:entries|ok)":.*"editedAt"/.test(text)).length
}))

const textOf = (response: unknown) =>
  HttpServerResponse.isHttpServerResponse(response)
    ? Effect.promise(() => HttpServerResponse.toWeb(response).text())
    : Effect.die("The result was not encoded")

it.live("every way to read a page gives the schema's JSON, from the texts of the stored rows", () =>
  Effect.gen(function*() {
    const { http, local, tcp, url } = yield* start
    const api = yield* Effect.provide(HttpApiClient.make(Api, { baseUrl: url }), FetchHttpClient.layer)
    assert.instanceOf(yield* Effect.flip(api.blog.cached()), Empty)
    const blog = Context.get(local, Blog)
    const encodings = yield* spyOnPosts
    for (const [id, title] of [[1, "Bread \"é\"\n"], [2, "Cake"], [1, "Broth"]] as const) {
      yield* blog.Put({ id, post: postOf(title) })
      const page = yield* blog.Page()
      const expected = yield* get(`${url}/plain`)
      const hash = hashOfReply({ ok: JSON.parse(expected) })
      assert.isAbove(encodings(), 0)
      assert.strictEqual(yield* get(`${url}/cached`), expected)
      assert.deepStrictEqual(yield* api.blog.cached(), page)
      assert.deepStrictEqual(yield* firstEvent(`${url}/watch`), [hash, expected])
      for (const client of [tcp, http]) assert.deepStrictEqual(yield* Context.get(client, Blog).Page(), page)
      assert.strictEqual(encodings(), 0)
      for (const client of [tcp, http]) {
        const watched = yield* Effect.provideContext(Stream.runHead(Replicated.watch(Blog, "Page")), client)
        assert.deepStrictEqual(watched, Option.some(page))
      }
    }

    encodings()
    assert.deepStrictEqual(yield* Context.get(tcp, Blog).Put({ id: 2, post: postOf("Pie") }), postOf("Cake"))
    assert.strictEqual(encodings(), 0)
    const expected = yield* get(`${url}/plain`)
    assert.strictEqual(
      yield* textOf(yield* Effect.provideContext(QueryResponse.json(Api, cached, Blog, "Page"), tcp)),
      expected
    )

    const Other = secondCopy<typeof Core>("raft/src/index.ts")
    const OtherJson = secondCopy<typeof QueryJson>(
      "raft/src/integration/QueryJson.ts"
    )
    const OtherBlog = Other.Replicated.Service<Blog>()("test/Blog", { ...definition, state: Schema.Null })
    const other = OtherJson.run(OtherJson.responder(Page, (text) => text), OtherBlog, "Page")
    assert.strictEqual(yield* Effect.provideContext(other, local), expected)
  }))

it.live("a response calls the function that replaces a client's query", () =>
  Effect.gen(function*() {
    const blog = Context.get(yield* Layer.build(RaftNode.layerMemory([Blog.layer])), Blog)
    const replaced = { ...blog, Page: () => Effect.succeed({ entries: [], size: 7 }) }
    const response = yield* Effect.provideService(QueryResponse.json(Api, cached, Blog, "Page"), Blog, replaced)
    assert.strictEqual(yield* textOf(response), "{\"entries\":[],\"size\":7}")
  }))

const Titles = Schema.Struct({
  entries: Schema.Array(Schema.Tuple([Schema.Int, Schema.Struct({ title: Schema.String })]))
})
const Delayed = Schema.Int.pipe(Schema.decodeTo(Schema.Int, {
  decode: SchemaGetter.passthrough(),
  encode: SchemaGetter.transformEffect((size: number) => Effect.delay(Effect.succeed(size), 1))
}))
const Masked = Schema.Int.pipe(Schema.decodeTo(Schema.Int, {
  decode: SchemaGetter.passthrough(),
  encode: SchemaGetter.transformEffect((size: number) =>
    Effect.map(Effect.serviceOption(HttpRouter.RouteContext), (route) => Option.isSome(route) ? 0 : size)
  )
}))
const Sized = Schema.Struct({ size: Schema.Int })
const SizeInHeader = Sized.pipe(
  HttpApiSchema.encodeToWithHeaders(
    { body: Sized, headers: { "x-size": Schema.Int } },
    { decode: ({ body }) => body, encode: (body) => ({ body, headers: { "x-size": body.size } }) }
  )
)

it.live.each<readonly [string, Schema.Codec<unknown, unknown> | ReadonlyArray<Schema.Codec<unknown, unknown>>]>([
  ["omits fields", Titles],
  ["encodes a field differently", Schema.Struct({ size: Schema.NumberFromString })],
  ["has a status", Titles.pipe(HttpApiSchema.status(203))],
  ["has a content type", Titles.pipe(HttpApiSchema.asJson({ contentType: "application/vnd.api+json" }))],
  ["is a form", Sized.pipe(HttpApiSchema.asFormUrlEncoded())],
  ["has several schemas", [Post, Sized.pipe(HttpApiSchema.status(206))]],
  ["encodes asynchronously", Schema.Struct({ size: Delayed })],
  ["reads the request's context", Schema.Struct({ size: Masked })],
  ["has no content", Sized.pipe(HttpApiSchema.asNoContent({ decode: () => ({ size: 0 }) }))],
  ["has headers", SizeInHeader],
  ["rejects the result", Post]
])("a response is that of a plain handler if the endpoint's success %s", ([, success]) =>
  Effect.gen(function*() {
    const options = { success, error: [Empty, ...RaftError.all] }
    const api = HttpApi.make("api").add(
      HttpApiGroup.make("blog").add(
        HttpApiEndpoint.get("cached", "/cached", options),
        HttpApiEndpoint.get("plain", "/plain", options)
      )
    )
    const group = HttpApiBuilder.group(api, "blog", (group) =>
      group
        .handle("cached", ({ endpoint }) => QueryResponse.json(api, endpoint, Blog, "Page"))
        .handle("plain", () => Blog.use((blog) => blog.Page())))
    const local = yield* Layer.build(
      HttpRouter.serve(Layer.provide(HttpApiBuilder.layer(api), group), { disableLogger: true, disableListenLog: true })
        .pipe(
          Layer.provideMerge(NodeHttpServer.layer(() => createServer(), { port: 0, host: "127.0.0.1" })),
          Layer.provideMerge(RaftNode.layerMemory([Blog.layer]))
        )
    )
    const url = HttpServer.formatAddress(Context.get(local, HttpServer.HttpServer).address)
    yield* Context.get(local, Blog).Put({ id: 1, post: postOf("Bread") })
    const answerOf = (path: string) =>
      Effect.promise(async () => {
        const response = await fetch(url + path)
        const { headers, status } = response
        return [status, headers.get("content-type"), headers.get("x-size"), await response.text()]
      })
    assert.deepStrictEqual(yield* answerOf("/cached"), yield* answerOf("/plain"))
  }))

it.live("a result is left to `HttpApi` if the response depends on more than its schema", () =>
  Effect.gen(function*() {
    const blog = Context.get(yield* Layer.build(RaftNode.layerMemory([Blog.layer])), Blog)
    const page = yield* Effect.andThen(blog.Put({ id: 1, post: postOf("Bread") }), blog.Page())
    const sized = HttpApiEndpoint.get("sized", "/sized", { success: Sized })
    const headed = HttpApiEndpoint.get("headed", "/headed", {
      success: HttpApiSchema.WithHeaders(Sized, { "x-size": Schema.Int })
    })
    const raw = HttpApiEndpoint.get("raw", "/raw", { success: Schema.toType(Sized), disableCodecs: true })
    const group = HttpApiGroup.make("blog").add(sized, headed, raw)
    const api = HttpApi.make("api").add(group)
    const strict = api.annotate(HttpApi.ParseOptions, { onExcessProperty: "error" })
    const unchecked = HttpApiGroup.make("other").add(sized)
      .annotate(HttpApi.SuccessParseOptions, { disableChecks: true })
    const provide = Effect.provideService(Blog, blog)

    const encoded = QueryResponse.json(api, sized, Blog, "Page")
    const exempt = QueryResponse.json(strict.annotate(HttpApi.SuccessParseOptions, {}), sized, Blog, "Page")
    for (const response of [encoded, exempt]) {
      assert.strictEqual(yield* textOf(yield* provide(response)), "{\"size\":1}")
    }

    const declined = {
      headers: QueryResponse.json(api, headed, Blog, "Page"),
      disableCodecs: QueryResponse.json(api, raw, Blog, "Page"),
      "options of the API": QueryResponse.json(strict, sized, Blog, "Page"),
      "options of one of two groups": QueryResponse.json(api.add(unchecked), sized, Blog, "Page"),
      "endpoint of another API": QueryResponse.json(api, cached, Blog, "Page")
    }
    for (const [name, result] of Object.entries(declined)) {
      assert.deepStrictEqual<unknown>(yield* provide(result), page, name)
    }
  }))
