import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { KeyPage } from "../src/page/KeyPage.ts"
import type { NodeEvent, Sample } from "../src/page/Sample.ts"
import { events, request, requestJson } from "./Client.ts"
import * as Cluster from "./Cluster.ts"

/** The concatenated data of all events with this name. */
const eventsIn = <A>(text: string, name: string): ReadonlyArray<A> =>
  [...text.matchAll(new RegExp(`^event: ${name}\\ndata: (.*)$`, "gm"))].flatMap(([, data = ""]) => JSON.parse(data))

const writesIn = (text: string): number =>
  eventsIn<Sample>(text, "samples").flatMap(({ writes }) => writes?.counts ?? []).reduce(
    (sum, [, count]) => sum + count,
    0
  )

const list = (http: string, query = "") =>
  Effect.map(request(http, "GET", `/page/keys${query}`), ({ text }): KeyPage => JSON.parse(text))

describe("a node's dashboard feed", () => {
  it.live("includes recent history for a late subscriber, and counts the writes", () =>
    Effect.gen(function*() {
      const { http } = yield* Cluster.startOne()
      for (const value of ["1", "2", "3"]) yield* requestJson(http, "PUT", "/kv/a", value)
      yield* requestJson(http, "GET", "/kv/a")

      const feed = events(
        http,
        (text) => text.endsWith("\n\n") && writesIn(text) >= 3 && text.includes("elected"),
        "/page/live"
      )
      // The second subscriber arrives after the writes were sampled.
      const { text } = yield* Effect.andThen(feed, feed)

      assert.isTrue(text.startsWith(`event: hello\ndata: {"id":"n1","now":`), text.slice(0, 99))
      const samples = eventsIn<Sample>(text, "samples")
      assert.deepStrictEqual([samples.at(-1)?.role, writesIn(text)], ["leader", 3])
      assert.match(
        eventsIn<NodeEvent>(text, "tidings").map(({ text }) => text).join("\n"),
        /^n1 was elected leader for term \d\.$/m
      )
    }))

  it.live("lists keys in pages, with long values truncated", () =>
    Effect.gen(function*() {
      const { http } = yield* Cluster.startOne()
      const keys = Array.from({ length: 12 }, (_, i) => `k${String(i).padStart(2, "0")}`)
      for (const key of keys) yield* requestJson(http, "PUT", `/kv/${key}`, "🐎".repeat(500))

      const first = yield* list(http)
      const second = yield* list(http, `?after=${first.entries.at(-1)?.key}`)

      assert.deepStrictEqual([...first.entries, ...second.entries].map(({ key }) => key), keys)
      assert.deepStrictEqual([first.hasMore, second.hasMore, first.total], [true, false, 12])
      assert.deepStrictEqual([first.entries[0]?.start, first.entries[0]?.fullBytes], ["🐎".repeat(200), 2000])
      assert.lengthOf((yield* list(http, "?prefix=k1")).entries, 2)
    }))

  it.live("are served with types stripped, and no other files are served", () =>
    Effect.gen(function*() {
      const { http } = yield* Cluster.startOne()
      const page = yield* request(http, "GET", "/")
      const module = yield* request(http, "GET", "/page/main.ts")

      assert.include(page.headers["content-security-policy"], "frame-ancestors 'none'")
      assert.strictEqual(module.headers["content-type"], "text/javascript; charset=utf-8")
      assert.include(module.text, "class LivePage")
      assert.notInclude(module.text, ": void")
      for (const path of ["../Page.ts", "%2e%2e/Page.ts", "tsconfig.json", "constructor", ""]) {
        assert.strictEqual((yield* request(http, "GET", `/page/${path}`)).status, 404, path)
      }
    }))
})
