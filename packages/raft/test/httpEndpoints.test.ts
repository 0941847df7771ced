import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Latch } from "effect"
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http"
import * as Deadlines from "../src/internal/primitives/deadlines.ts"
import * as HttpEndpoints from "../src/internal/remote/client/httpEndpoints.ts"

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

/** Deadlines that tell how many requests still have one. */
class CountedDeadlines extends Deadlines.Deadlines {
  readonly open = new Set<() => void>()
  override after(millis: number, call: () => void): void {
    this.open.add(call)
    super.after(millis, call)
  }
  override cancel(call: () => void): void {
    this.open.delete(call)
    super.cancel(call)
  }
}

describe("a member over HTTP", () => {
  it.live("that cannot be reached or is silent has no answer, so that the client asks another one", () =>
    Effect.gen(function*() {
      const { server, url } = yield* serve((text, response, { headers }) => {
        if (text !== "be silent") response.end(`${headers["content-type"]} ${headers["x-user"]} ${text}`)
      })
      const { request: ask, members } = HttpEndpoints.make([url], { "x-user": "ada" }, yield* Deadlines.make)
      assert.deepStrictEqual(members(), [url])
      assert.strictEqual(yield* ask(url, "hello", within(5000)), "application/json ada hello")
      const silent = yield* ask(url, "be silent", within(20, 5000))
      assert.deepInclude(silent, { isCertain: false, isTimeout: true })
      assert.include(JSON.stringify(silent), "it did not answer in time")
      server.close().closeAllConnections()
      assert.deepInclude(yield* ask(url, "hello", within(5000)), { isCertain: true })
    }))

  it.live("may take longer for the rest of its answer than for the beginning", () =>
    Effect.gen(function*() {
      const { url } = yield* serve((_, response) => {
        response.write("a long ")
        setTimeout(() => response.end("answer"), 700)
      })
      const { request: ask } = HttpEndpoints.make([url], {}, yield* Deadlines.make)
      assert.strictEqual(yield* ask(url, "", within(500, 5000)), "a long answer")
      assert.deepInclude(yield* ask(url, "", within(500, 600)), { isCertain: false, isTimeout: true })
    }))

  it.live("is understood by its status", () =>
    Effect.gen(function*() {
      const { url } = yield* serve((text, response) => {
        const [status = 200, headers = {}] = JSON.parse(text)
        response.writeHead(status, headers).end()
      })
      const { request: ask } = HttpEndpoints.make([url], {}, yield* Deadlines.make)
      // The clock of the server is not that of the client.
      const dates = { date: "Fri, 01 Jan 2100 00:00:00 GMT", "retry-after": "Fri, 01 Jan 2100 00:01:00 GMT" }
      const expected = [
        [[401], { isCertain: true, isDenied: true }, "Secret"],
        [[403], { isCertain: true, isDenied: true }, "Forbidden"],
        [[404], { isCertain: true, isDenied: false, isTooLarge: false }, "Refused"],
        [[413], { isCertain: true, isTooLarge: true }, "Refused"],
        ...[400, 405, 411, 414, 415, 421, 431].map((status) => [[status], { isCertain: true }, "Refused"] as const),
        [[300], { isCertain: false }, "Refused"],
        // Another member may have the request that a proxy sent twice.
        ...[408, 409, 425].map((status) => [[status], { isCertain: false }, "Refused"] as const),
        [[429, { "retry-after": "7" }], { isCertain: false, pause: 7000 }, "Refused"],
        [[429, dates], { isCertain: false, pause: 60_000 }, "Refused"],
        [[500], { isCertain: false }, "Refused"],
        [[502], { isCertain: false, isDenied: false }, "Refused"],
        [[504], { isCertain: false }, "Refused"]
      ] as const
      for (const [request, fields, reason] of expected) {
        const answer = yield* ask(url, JSON.stringify(request), within(5000))
        if (typeof answer === "string") return assert.fail(answer)
        assert.deepInclude(answer, fields)
        assert.strictEqual(answer.unreachable.reason, reason)
        assert.include(answer.unreachable.message, `${url} cannot be asked: it answers with HTTP status ${request[0]}`)
      }
      for (const unclear of ["soon", "0", "Fri, 01 Jan 2100 00:00:00 GMT"]) {
        const request = JSON.stringify([503, { ...dates, "retry-after": unclear }])
        assert.notProperty(yield* ask(url, request, within(5000)), "pause")
      }
    }))

  it.live("may have heard of a request although a redirect ended in a refusal", () =>
    Effect.gen(function*() {
      const { url } = yield* serve((_, response, request) =>
        request.url === "/moved" ? response.writeHead(404).end() : response.writeHead(307, { location: "/moved" }).end()
      )
      const { request: ask } = HttpEndpoints.make([url], {}, yield* Deadlines.make)
      assert.deepInclude(yield* ask(url, "", within(5000)), { isCertain: false })
      assert.deepInclude(yield* ask(`${url}moved`, "", within(5000)), { isCertain: true })
    }))

  it.live("is left alone once nobody waits for its answer, and nothing of the request stays", () =>
    Effect.gen(function*() {
      const gone: Array<string> = []
      const arrived = Latch.makeUnsafe()
      const { url } = yield* serve((text, response) => {
        if (text === "answer") response.end("an answer")
        else response.on("close", () => gone.push(text))
        if (text === "refuse") response.writeHead(500).write("a long page")
        if (text === "give up") arrived.openUnsafe()
      })
      const deadlines = new CountedDeadlines(yield* Clock.Clock)
      const { request: ask } = HttpEndpoints.make([url], {}, deadlines)
      let left = 0
      const attempt = { ...within(5000), onSend: () => void left++ }
      assert.strictEqual(yield* ask(url, "answer", attempt), "an answer")
      assert.deepInclude(yield* ask(url, "refuse", attempt), { isCertain: false })
      yield* Effect.raceFirst(ask(url, "give up", attempt), arrived.await)
      assert.deepStrictEqual([left, deadlines.open.size], [3, 0])
      while (gone.length < 2) yield* Effect.sleep(5)
      assert.deepStrictEqual(gone, ["refuse", "give up"])

      const withdrawn = yield* ask(url, "answer", { ...attempt, maySend: () => false })
      assert.deepInclude(withdrawn, { isWithdrawn: true, isCertain: true })
      assert.strictEqual(left, 3)
    }))

  it.live("is not asked as long as the program has no headers, and only once if it does not want others", () =>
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

  it.live("is asked once more if the program can renew its headers", () =>
    Effect.gen(function*() {
      let token = 1
      const { url } = yield* serve((_, response, { headers }) =>
        response.writeHead(headers["authorization"] === "2" ? 200 : 401).end("welcome")
      )
      const headers = Effect.sync(() => ({ authorization: `${token++}` }))
      const { request: ask } = HttpEndpoints.make([url], headers, yield* Deadlines.make)
      assert.strictEqual(yield* ask(url, "", within(5000)), "welcome")
      const refused = yield* ask(url, "", within(5000))
      assert.deepInclude(refused, { isDenied: true })
      assert.strictEqual(token, 5)
    }))

  /** What `fetch` of Node fails with. The reason is in the cause. */
  const failed = (code: string) =>
    Object.assign(new TypeError("fetch failed"), { cause: Object.assign(new Error(`it was ${code}`), { code }) })

  const errors = [
    ["Absent", true, ["ENOTFOUND", "EAI_AGAIN", "EHOSTUNREACH", "ENETUNREACH", "UND_ERR_CONNECT_TIMEOUT"]],
    ["Absent", false, ["ECONNRESET", "EPIPE", "UND_ERR_SOCKET"]],
    ["Certificate", true, ["CERT_HAS_EXPIRED", "ERR_TLS_CERT_ALTNAME_INVALID", "ERR_SSL_WRONG_VERSION_NUMBER"]],
    ["Certificate", true, ["UNABLE_TO_VERIFY_LEAF_SIGNATURE", "INVALID_CA", "INVALID_PURPOSE", "PATH_LENGTH_EXCEEDED"]]
  ] as const
  it.effect.each(errors)(
    "is %s, and certainly has not heard of the request: %s, after %o",
    ([reason, isCertain, codes]) =>
      Effect.gen(function*() {
        const { fetch } = globalThis
        yield* Effect.addFinalizer(() => Effect.sync(() => void Object.assign(globalThis, { fetch })))
        const { request: ask } = HttpEndpoints.make(["http://n1/"], {}, yield* Deadlines.make)
        for (const code of codes) {
          Object.assign(globalThis, { fetch: () => Promise.reject(failed(code)) })
          const answer = yield* ask("http://n1/", "", within(5000))
          if (typeof answer === "string") return assert.fail(answer)
          assert.deepStrictEqual([answer.unreachable.reason, answer.isCertain], [reason, isCertain], code)
          assert.strictEqual(answer.unreachable.detail, `fetch failed: ${code}: it was ${code}`)
        }
      })
  )

  it.effect("may have heard of a request if the platform does not say more, and the detail has what it says", () =>
    Effect.gen(function*() {
      const { fetch } = globalThis
      yield* Effect.addFinalizer(() => Effect.sync(() => void Object.assign(globalThis, { fetch })))
      const { request: ask } = HttpEndpoints.make(["http://n1/"], {}, yield* Deadlines.make)
      // Node has such a cause for a host with several addresses.
      const cause = Object.assign(new AggregateError([]), { code: "ETIMEDOUT" })
      const errors = [
        ["offline", "offline"],
        [Object.assign(new TypeError("Failed to fetch"), { code: 20 }), "Failed to fetch"],
        [new TypeError("fetch failed", { cause }), "fetch failed: ETIMEDOUT"]
      ] as const
      for (const [error, detail] of errors) {
        Object.assign(globalThis, { fetch: () => Promise.reject(error) })
        const answer = yield* ask("http://n1/", "", within(5000))
        if (typeof answer === "string") return assert.fail(answer)
        assert.deepStrictEqual([answer.unreachable.detail, answer.isCertain], [detail, false])
      }
    }))

  it.live("certainly has not heard of a request for an address that is none", () =>
    Effect.gen(function*() {
      const { request: ask } = HttpEndpoints.make(["/raft"], {}, yield* Deadlines.make)
      assert.deepInclude(yield* ask("/raft", "", within(5000)), { isCertain: true })
    }))
})
