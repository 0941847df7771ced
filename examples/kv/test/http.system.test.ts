import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { request, requestJson } from "./Client.ts"
import * as Cluster from "./Cluster.ts"

const start = Cluster.startOne()

const key = "/kv/a"

describe("HTTP conditional requests", () => {
  const read = (http: string, headers: Readonly<Record<string, string>>, path = key) =>
    Effect.map(request(http, "GET", path, { headers }), ({ status }) => status)

  it.live("a weak ETag matches for a read, but not for a write", () =>
    Effect.gen(function*() {
      const { http } = yield* start
      const { headers: { etag = "" } } = yield* request(http, "PUT", key, { body: "1" })
      const write = (headers: Readonly<Record<string, string>>) =>
        Effect.map(request(http, "PUT", key, { body: "2", headers }), ({ status }) => status)

      assert.strictEqual(yield* read(http, { "If-None-Match": `W/${etag}` }), 304)
      assert.strictEqual(yield* read(http, { "If-None-Match": `"x", W/${etag}` }), 304)
      assert.strictEqual(yield* read(http, { "If-None-Match": `W/"1"` }), 200)
      assert.strictEqual(yield* read(http, { "If-Match": `W/${etag}` }), 412)
      assert.strictEqual(yield* write({ "If-None-Match": `W/${etag}` }), 412)
      assert.strictEqual(yield* write({ "If-Match": `W/${etag}` }), 412)
    }))

  it.live("preconditions are ignored on a read of a missing key", () =>
    Effect.gen(function*() {
      const { http } = yield* start
      for (const name of ["If-Match", "If-None-Match"]) {
        assert.strictEqual(yield* read(http, { [name]: `"7"` }), 404)
        assert.strictEqual(yield* read(http, { [name]: "*" }), 404)
      }
    }))

  it.live("a 304 has no Content-Length, and the same caching headers as the value", () =>
    Effect.gen(function*() {
      const { http } = yield* start
      const { headers: { etag = "" } } = yield* request(http, "PUT", key, { body: "1" })
      for (const path of [key, `${key}?wait=1`]) {
        const whole = yield* request(http, "GET", path)
        const { headers, status, text } = yield* request(http, "GET", path, { headers: { "If-None-Match": etag } })

        assert.deepStrictEqual([status, text], [304, ""])
        assert.notProperty(headers, "content-length")
        assert.notProperty(headers, "transfer-encoding")
        for (const name of ["etag", "cache-control"]) assert.strictEqual(headers[name], whole.headers[name])
      }
    }))
})

describe("HTTP caching", () => {
  it.live("caches must revalidate every read, and must not store a long poll", () =>
    Effect.gen(function*() {
      const { http } = yield* start
      yield* requestJson(http, "PUT", key, "1")
      const caching = (path: string) =>
        Effect.map(request(http, "GET", path), ({ headers }) => headers["cache-control"])

      assert.strictEqual(yield* caching(key), "no-cache")
      for (const path of [`${key}?wait=1`, "/kv/nothing", "/kv", "/status", "/health"]) {
        assert.strictEqual(yield* caching(path), "no-store", path)
      }
    }))
})

describe("HTTP writes", () => {
  it.live("a partial value does not replace the whole value", () =>
    Effect.gen(function*() {
      const { http } = yield* start
      yield* requestJson(http, "PUT", key, "long")
      const headers = { "Content-Range": "bytes 0-0/4" }

      assert.strictEqual((yield* request(http, "PUT", key, { body: "s", headers })).status, 400)
      assert.include((yield* request(http, "GET", key)).text, `"value":"long"`)
    }))
})
