import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { connect, type Socket } from "node:net"
import { eventually } from "../../../test/fixtures/eventually.ts"
import { BodyReader, type Exchange } from "../src/BodyReader.ts"
import * as Listener from "../src/Listener.ts"
import * as Reply from "../src/Reply.ts"
import { raw, request } from "./Client.ts"

const mebibyte = 1024 * 1024

/** A server that reads every body, with enough memory for two large bodies. */
const start = Effect.gen(function*() {
  const listener = yield* Listener.listen({ host: "127.0.0.1", port: 0 }, { request: 1000, head: 1000, reader: 500 })
  const bodyReader = new BodyReader(2 * mebibyte)
  const ends: Array<string> = []
  yield* listener.serve(({ request, ...rest }: Exchange) => {
    if (request.url === "/large") {
      rest.response.once("close", () => ends.push("large"))
      return Effect.succeed(Reply.ok("x".repeat(64 * mebibyte)))
    }
    if (request.url === "/stream") {
      const endless = Stream.forever(Stream.make("x".repeat(mebibyte)))
      return Effect.succeed(Reply.ok(Stream.onExit(endless, () => Effect.sync(() => void ends.push("stream")))))
    }
    const read = Effect.map(
      bodyReader.read({ request, ...rest }, mebibyte),
      (body) => Reply.json({ size: body.length })
    )
    return Effect.catch(read, ({ reply }) => Effect.succeed(reply)).pipe(
      Effect.tap(({ status }) => Effect.sync(() => void ends.push(String(status))))
    )
  })
  return { at: listener.address, ends }
})

/** Connects and sends the bytes, then neither reads nor disconnects. Returns a promise that resolves on close. */
const open = (at: string, bytes: string) =>
  Effect.acquireRelease(
    Effect.callback<{ readonly socket: Socket; readonly closed: Promise<void> }>((resume) => {
      const [host = "", port = ""] = at.split(":")
      const socket = connect(
        { host, port: Number(port) },
        () => socket.write(bytes, () => resume(Effect.succeed(made)))
      )
      const closed = new Promise<void>((done) => void socket.once("close", () => done()))
      const made = { socket, closed }
      socket.on("error", () => {})
    }),
    ({ socket }) => Effect.sync(() => socket.destroy())
  )

const head = (method: string, rest = "") => `${method} / HTTP/1.1\r\nHost: localhost\r\n${rest}\r\n`

describe("an upload", () => {
  const partial = `${head("PUT", `Content-Length: ${mebibyte}\r\n`)}${"x".repeat(mebibyte - 1000)}`

  const untilResponses = (ends: ReadonlyArray<string>, count: number) =>
    eventually(`${count} responses have ended`, () => ends.length >= count)

  for (
    const [name, bytes] of [
      ["of known length", partial],
      ["in chunks", `${head("PUT", "Transfer-Encoding: chunked\r\n")}80000\r\n${"x".repeat(400_000)}`],
      ["pipelined after another request", head("PUT", "Content-Length: 0\r\n") + partial]
    ] as const
  ) {
    it.live(`${name} frees its memory when the client aborts it`, () =>
      Effect.gen(function*() {
        const { at, ends } = yield* start
        for (const leave of ["end", "destroy", "resetAndDestroy"] as const) {
          const before = ends.length
          const { closed, socket } = yield* open(at, bytes)
          socket.resume()[leave]()
          yield* untilResponses(ends, before + 1)
          yield* Effect.promise(() => closed)
        }
        const whole = { body: "x".repeat(mebibyte) }
        const two = yield* Effect.all([request(at, "PUT", "/", whole), request(at, "PUT", "/", whole)], {
          concurrency: 2
        })
        assert.deepStrictEqual(two.map(({ status }) => status), [200, 200])
      }))
  }

  it.live("that stalls gets a timeout response and is disconnected", () =>
    Effect.gen(function*() {
      const { at } = yield* start
      for (const bytes of [`${head("PUT", "Content-Length: 9\r\n")}x`, "PUT / HTTP/1.1\r\nHost: loc"]) {
        const text = yield* raw(at, bytes)
        assert.match(text, /^HTTP\/1\.1 408 .*"_tag":"TooSlow"/s)
        assert.lengthOf(text.match(/HTTP\/1\.1/g) ?? [], 1)
      }
    }))

  it.live("that stalls after its response gets no second response", () =>
    Effect.gen(function*() {
      const { at } = yield* start
      const text = yield* raw(at, `${head("PUT", `Content-Length: ${2 * mebibyte}\r\n`)}x`)
      assert.match(text, /^HTTP\/1\.1 413 /)
      assert.lengthOf(text.match(/HTTP\/1\.1/g) ?? [], 1)
    }))
})

describe("a response that the client does not read", () => {
  it.live("is aborted, whether it is buffered or streamed", () =>
    Effect.gen(function*() {
      const { at, ends } = yield* start
      for (const path of ["large", "stream"]) {
        const { socket } = yield* open(at, `GET /${path} HTTP/1.1\r\nHost: localhost\r\n\r\n`)
        socket.pause()
        yield* eventually(`the response to ${path} has ended`, () => ends.includes(path))
      }
    }))
})
