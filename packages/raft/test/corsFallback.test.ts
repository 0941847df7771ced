import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as CorsFallback from "../src/internal/remote/client/corsFallback.ts"

const here = "http://n1.example:8101"
const other = "http://n2.example:8101/raft"

/** Runs this program as a page of `here`. */
const onPage = Effect.acquireRelease(
  Effect.sync(() => Reflect.set(globalThis, "location", { origin: here })),
  () => Effect.sync(() => Reflect.deleteProperty(globalThis, "location"))
)

/** A server, as a page sees it. It keeps what it was sent. */
const server = (...takes: ReadonlyArray<string>) => {
  const sent: Array<string> = []
  const send = (type: string) => {
    sent.push(type)
    if (takes.includes(type)) return Promise.resolve({ status: 200 })
    return type === "text/plain" ? Promise.resolve({ status: 415 }) : Promise.reject(new Error("not sent"))
  }
  return { sent, send }
}

const asking = () => {
  const { request: ask } = CorsFallback.make()
  return (url: string, send: (type: string) => Promise<{ readonly status: number }>) =>
    Effect.tryPromise({ try: () => ask(url, send), catch: String })
}

describe("a page that asks another member", () => {
  it.effect("sends plain text if the browser sends no JSON, and then does so at once", () =>
    Effect.gen(function*() {
      yield* onPage
      const ask = asking()
      const { send, sent } = server("text/plain")
      assert.strictEqual((yield* ask(other, send)).status, 200)
      assert.strictEqual((yield* ask(other, send)).status, 200)
      assert.deepStrictEqual(sent, ["application/json", "text/plain", "text/plain"])
    }))

  it.effect("returns to JSON when the route has changed", () =>
    Effect.gen(function*() {
      yield* onPage
      const ask = asking()
      yield* ask(other, server("text/plain").send)
      const { send, sent } = server("application/json")
      yield* ask(other, send)
      yield* ask(other, send)
      assert.deepStrictEqual(sent, ["text/plain", "application/json", "application/json"])
    }))

  it.effect("fails with the first reason if neither is accepted", () =>
    Effect.gen(function*() {
      yield* onPage
      const failure = yield* Effect.flip(asking()(other, server().send))
      assert.strictEqual(failure, "Error: not sent")
    }))

  it.effect("sends nothing again that the member has read, whatever it answers", () =>
    Effect.gen(function*() {
      yield* onPage
      const sent: Array<string> = []
      const send = (type: string) => {
        sent.push(type)
        return Promise.resolve({ status: 500 })
      }
      // Another port that begins with the same digits.
      assert.strictEqual((yield* asking()(`${here}1/raft`, send)).status, 500)
      assert.deepStrictEqual(sent, ["application/json"])
      const text = server("text/plain")
      yield* asking()(`${here}1/raft`, text.send)
      assert.deepStrictEqual(text.sent, ["application/json", "text/plain"])
    }))

  it.effect("sends nothing twice to its own site, and neither does a program that is no page", () =>
    Effect.gen(function*() {
      const { send, sent } = server()
      const ask = asking()
      yield* Effect.flip(ask(other, send))
      yield* onPage
      for (const url of ["/raft", `${here}/raft`, here, here.toUpperCase()]) yield* Effect.flip(ask(url, send))
      assert.deepStrictEqual(sent, Array(5).fill("application/json"))
    }))
})
