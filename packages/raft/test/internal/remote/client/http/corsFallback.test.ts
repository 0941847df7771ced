import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as CorsFallback from "../../../../../src/internal/remote/client/http/corsFallback.ts"

const here = "http://n1.example:8101"
const other = "http://n2.example:8101/raft"

/** Simulates a browser page whose origin is `here`. */
const onPage = Effect.acquireRelease(
  Effect.sync(() => Reflect.set(globalThis, "location", { origin: here })),
  () => Effect.sync(() => Reflect.deleteProperty(globalThis, "location"))
)

/** A server as seen from a browser. It records the content type of each request. */
const server = (...accepted: ReadonlyArray<string>) => {
  const sent: Array<string> = []
  const send = (type: string) => {
    sent.push(type)
    if (accepted.includes(type)) return Promise.resolve({ status: 200 })
    return type === "text/plain" ? Promise.resolve({ status: 415 }) : Promise.reject(new Error("not sent"))
  }
  return { sent, send }
}

const makeRequest = () => {
  const { request } = CorsFallback.make()
  return (url: string, send: (type: string) => Promise<{ readonly status: number }>) =>
    Effect.tryPromise({ try: () => request(url, send), catch: String })
}

describe("a browser client that sends a cross-origin request", () => {
  it.effect("falls back to plain text if the browser blocks JSON, and remembers that", () =>
    Effect.gen(function*() {
      yield* onPage
      const request = makeRequest()
      const { send, sent } = server("text/plain")
      assert.strictEqual((yield* request(other, send)).status, 200)
      assert.strictEqual((yield* request(other, send)).status, 200)
      assert.deepStrictEqual(sent, ["application/json", "text/plain", "text/plain"])
    }))

  it.effect("returns to JSON when the route has changed", () =>
    Effect.gen(function*() {
      yield* onPage
      const request = makeRequest()
      yield* request(other, server("text/plain").send)
      const { send, sent } = server("application/json")
      yield* request(other, send)
      yield* request(other, send)
      assert.deepStrictEqual(sent, ["text/plain", "application/json", "application/json"])
    }))

  it.effect("fails with the first error if neither is accepted", () =>
    Effect.gen(function*() {
      yield* onPage
      const failure = yield* Effect.flip(makeRequest()(other, server().send))
      assert.strictEqual(failure, "Error: not sent")
    }))

  it.effect("does not resend a request that the member has received, whatever the status", () =>
    Effect.gen(function*() {
      yield* onPage
      const sent: Array<string> = []
      const send = (type: string) => {
        sent.push(type)
        return Promise.resolve({ status: 500 })
      }
      // A different port with the same leading digits.
      assert.strictEqual((yield* makeRequest()(`${here}1/raft`, send)).status, 500)
      assert.deepStrictEqual(sent, ["application/json"])
      const text = server("text/plain")
      yield* makeRequest()(`${here}1/raft`, text.send)
      assert.deepStrictEqual(text.sent, ["application/json", "text/plain"])
    }))

  it.effect("does not use the fallback for its own origin, or outside a browser", () =>
    Effect.gen(function*() {
      const { send, sent } = server()
      const request = makeRequest()
      yield* Effect.flip(request(other, send))
      yield* onPage
      for (const url of ["/raft", `${here}/raft`, here, here.toUpperCase()]) yield* Effect.flip(request(url, send))
      assert.deepStrictEqual(sent, Array(5).fill("application/json"))
    }))
})
