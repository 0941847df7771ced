import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Latch } from "effect"
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http"
import { eventually } from "../../../../../../../test/fixtures/eventually.ts"
import * as Deadlines from "../../../../../src/internal/primitives/deadlines.ts"
import * as HttpEndpoints from "../../../../../src/internal/remote/client/http/httpEndpoints.ts"

/** Runs a server, and returns its URL. */
const serve = (answer: (text: string, response: ServerResponse, request: IncomingMessage) => void) =>
  Effect.acquireRelease(
    Effect.callback<Server>((resume) => {
      const server = createServer(async (request, response) => {
        answer((await request.setEncoding("utf8").toArray()).join(""), response, request)
      })
      server.listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
    }),
    (server) => Effect.sync(() => void server.close().closeAllConnections())
  ).pipe(Effect.map((server) => {
    const address = server.address()
    const url = typeof address === "object" ? `http://127.0.0.1:${address?.port}/` : assert.fail()
    return { server, url }
  }))

const within = (limit: number, timeout = limit) => ({ connect: limit, limit, timeout, onSend: () => {} })

/** Deadlines that track how many requests still have one. */
class CountedDeadlines extends Deadlines.Deadlines {
  readonly open = new Set<() => void>()
  override after(millis: number, call: () => void): number {
    this.open.add(call)
    return super.after(millis, call)
  }
  override cancel(call: () => void): void {
    this.open.delete(call)
    super.cancel(call)
  }
}

describe("a member over HTTP", () => {
  it.live("that is unreachable or silent yields a failure, so that the client fails over", () =>
    Effect.gen(function*() {
      const { server, url } = yield* serve((text, response, { headers }) => {
        if (text !== "be silent") response.end(`${headers["content-type"]} ${headers["x-user"]} ${text}`)
      })
      const { request: send, members } = HttpEndpoints.make([url], { "x-user": "ada" }, yield* Deadlines.make)
      assert.deepStrictEqual(members(), [url])
      assert.strictEqual(yield* send(url, "hello", within(5000)), "application/json ada hello")
      const silent = yield* send(url, "be silent", within(20, 5000))
      assert.deepInclude(silent, { isCertain: false, isTimeout: true })
      assert.include(JSON.stringify(silent), "it did not respond in time")
      server.close().closeAllConnections()
      assert.deepInclude(yield* send(url, "hello", within(5000)), { isCertain: true })
    }))

  it.live("may take longer for the response body than for its first bytes", () =>
    Effect.gen(function*() {
      const { url } = yield* serve((_, response) => {
        response.write("a long ")
        setTimeout(() => response.end("answer"), 700)
      })
      const { request: send } = HttpEndpoints.make([url], {}, yield* Deadlines.make)
      assert.strictEqual(yield* send(url, "", within(500, 5000)), "a long answer")
      assert.deepInclude(yield* send(url, "", within(500, 600)), { isCertain: false, isTimeout: true })
    }))

  it.live("is classified by its HTTP status", () =>
    Effect.gen(function*() {
      const { url } = yield* serve((text, response) => {
        const [status = 200, headers = {}] = JSON.parse(text)
        response.writeHead(status, headers).end()
      })
      const { request: send } = HttpEndpoints.make([url], {}, yield* Deadlines.make)
      // The server's clock differs from the client's.
      const dates = { date: "Fri, 01 Jan 2100 00:00:00 GMT", "retry-after": "Fri, 01 Jan 2100 00:01:00 GMT" }
      const expected = [
        [[401], { isCertain: true, isDenied: true }, "Secret"],
        [[403], { isCertain: true, isDenied: true }, "Forbidden"],
        [[404], { isCertain: true, isDenied: false, isTooLarge: false }, "Refused"],
        [[413], { isCertain: true, isTooLarge: true }, "Refused"],
        ...[400, 405, 411, 414, 415, 421, 431].map((status) => [[status], { isCertain: true }, "Refused"] as const),
        [[300], { isCertain: false }, "Refused"],
        // If a proxy sent the request twice, another member may have it.
        ...[408, 409, 425].map((status) => [[status], { isCertain: false }, "Refused"] as const),
        [[429, { "retry-after": "7" }], { isCertain: false, pause: 7000 }, "Refused"],
        [[429, dates], { isCertain: false, pause: 60_000 }, "Refused"],
        [[500], { isCertain: false }, "Refused"],
        [[502], { isCertain: false, isDenied: false }, "Refused"],
        [[504], { isCertain: false }, "Refused"]
      ] as const
      for (const [request, fields, reason] of expected) {
        const answer = yield* send(url, JSON.stringify(request), within(5000))
        if (typeof answer === "string") return assert.fail(answer)
        assert.deepInclude(answer, fields)
        assert.strictEqual(answer.unreachable.reason, reason)
        assert.include(
          answer.unreachable.message,
          `request to ${url} failed: it responded with HTTP status ${request[0]}`
        )
      }
      for (const unclear of ["soon", "0", "Fri, 01 Jan 2100 00:00:00 GMT"]) {
        const request = JSON.stringify([503, { ...dates, "retry-after": unclear }])
        assert.notProperty(yield* send(url, request, within(5000)), "pause")
      }
    }))

  it.live("may have received a request that was redirected and then rejected", () =>
    Effect.gen(function*() {
      const { url } = yield* serve((_, response, request) =>
        request.url === "/moved" ? response.writeHead(404).end() : response.writeHead(307, { location: "/moved" }).end()
      )
      const { request: send } = HttpEndpoints.make([url], {}, yield* Deadlines.make)
      assert.deepInclude(yield* send(url, "", within(5000)), { isCertain: false })
      assert.deepInclude(yield* send(`${url}moved`, "", within(5000)), { isCertain: true })
    }))

  it.live("has its request aborted once the caller is gone, and nothing leaks", () =>
    Effect.gen(function*() {
      const closed: Array<string> = []
      const arrived = Latch.makeUnsafe()
      const { url } = yield* serve((text, response) => {
        if (text === "answer") response.end("an answer")
        else response.on("close", () => closed.push(text))
        if (text === "reject") response.writeHead(500).write("a long page")
        if (text === "abort") arrived.openUnsafe()
      })
      const deadlines = new CountedDeadlines(yield* Clock.Clock)
      const { request: send } = HttpEndpoints.make([url], {}, deadlines)
      let sent = 0
      const attempt = { ...within(5000), onSend: () => void sent++ }
      assert.strictEqual(yield* send(url, "answer", attempt), "an answer")
      assert.deepInclude(yield* send(url, "reject", attempt), { isCertain: false })
      yield* Effect.raceFirst(send(url, "abort", attempt), arrived.await)
      assert.deepStrictEqual([sent, deadlines.open.size], [3, 0])
      yield* eventually("both responses are closed", () => closed.length >= 2, { every: 5 })
      assert.deepStrictEqual(closed, ["reject", "abort"])

      const cancelled = yield* send(url, "answer", { ...attempt, maySend: () => false })
      assert.deepInclude(cancelled, { isWithdrawn: true, isCertain: true })
      assert.strictEqual(sent, 3)
    }))

  it.live("is not contacted until the headers are available, and only once unless it denies them", () =>
    Effect.gen(function*() {
      let count = 0
      const { url } = yield* serve((_, response) => void (count++, response.writeHead(404).end()))
      const deadlines = yield* Deadlines.make
      const late = yield* HttpEndpoints.make([url], Effect.never, deadlines).request(url, "", within(20))
      assert.deepInclude(late, { isTimeout: true })
      assert.strictEqual(count, 0)
      yield* HttpEndpoints.make([url], Effect.succeed({}), deadlines).request(url, "", within(5000))
      assert.strictEqual(count, 1)
    }))

  it.live("is retried once if the application can renew its headers", () =>
    Effect.gen(function*() {
      let token = 1
      const { url } = yield* serve((_, response, { headers }) =>
        response.writeHead(headers["authorization"] === "2" ? 200 : 401).end("welcome")
      )
      const headers = Effect.sync(() => ({ authorization: `${token++}` }))
      const { request: send } = HttpEndpoints.make([url], headers, yield* Deadlines.make)
      assert.strictEqual(yield* send(url, "", within(5000)), "welcome")
      const denied = yield* send(url, "", within(5000))
      assert.deepInclude(denied, { isDenied: true })
      assert.strictEqual(token, 5)
    }))

  /** An error of Node's `fetch`. The reason is in the cause. */
  const failed = (code: string) =>
    Object.assign(new TypeError("fetch failed"), { cause: Object.assign(new Error(`it was ${code}`), { code }) })

  const errors = [
    ["Absent", true, ["ENOTFOUND", "EAI_AGAIN", "UND_ERR_CONNECT_TIMEOUT"]],
    ["Absent", false, ["ECONNRESET", "EPIPE", "UND_ERR_SOCKET", "EHOSTUNREACH", "ENETUNREACH"]],
    ["Certificate", false, ["ERR_SSL_WRONG_VERSION_NUMBER"]],
    ["Certificate", true, ["CERT_HAS_EXPIRED", "ERR_TLS_CERT_ALTNAME_INVALID"]],
    ["Certificate", true, ["UNABLE_TO_VERIFY_LEAF_SIGNATURE", "INVALID_CA", "INVALID_PURPOSE", "PATH_LENGTH_EXCEEDED"]]
  ] as const
  it.effect.each(errors)(
    "is %s, and certainly did not receive the request: %s, after %o",
    ([reason, isCertain, codes]) =>
      Effect.gen(function*() {
        const { fetch } = globalThis
        yield* Effect.addFinalizer(() => Effect.sync(() => void Object.assign(globalThis, { fetch })))
        const { request: send } = HttpEndpoints.make(["http://n1/"], {}, yield* Deadlines.make)
        for (const code of codes) {
          Object.assign(globalThis, { fetch: () => Promise.reject(failed(code)) })
          const answer = yield* send("http://n1/", "", within(5000))
          if (typeof answer === "string") return assert.fail(answer)
          assert.deepStrictEqual([answer.unreachable.reason, answer.isCertain], [reason, isCertain], code)
          assert.strictEqual(answer.unreachable.detail, `fetch failed: ${code}: it was ${code}`)
        }
      })
  )

  it.effect("may have received a request if the platform's error is unspecific, and the detail includes that error", () =>
    Effect.gen(function*() {
      const { fetch } = globalThis
      yield* Effect.addFinalizer(() => Effect.sync(() => void Object.assign(globalThis, { fetch })))
      const { request: send } = HttpEndpoints.make(["http://n1/"], {}, yield* Deadlines.make)
      // Node uses this cause for a host with several addresses.
      const cause = Object.assign(new AggregateError([]), { code: "ETIMEDOUT" })
      const errors = [
        ["offline", "offline"],
        [Object.assign(new TypeError("Failed to fetch"), { code: 20 }), "Failed to fetch"],
        [new TypeError("fetch failed", { cause }), "fetch failed: ETIMEDOUT"]
      ] as const
      for (const [error, detail] of errors) {
        Object.assign(globalThis, { fetch: () => Promise.reject(error) })
        const answer = yield* send("http://n1/", "", within(5000))
        if (typeof answer === "string") return assert.fail(answer)
        assert.deepStrictEqual([answer.unreachable.detail, answer.isCertain], [detail, false])
      }
    }))

  it.live("certainly did not receive a request to an invalid URL", () =>
    Effect.gen(function*() {
      const { request: send } = HttpEndpoints.make(["/raft"], {}, yield* Deadlines.make)
      assert.deepInclude(yield* send("/raft", "", within(5000)), { isCertain: true })
    }))
})
