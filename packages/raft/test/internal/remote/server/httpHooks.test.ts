/** Tests how a node handles requests from different HTTP servers, using stubs of Node's server objects. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import * as HttpHooks from "../../../../src/internal/remote/server/httpHooks.ts"

const HttpServerRequest = Context.Service<unknown>("effect/http/HttpServerRequest")

/** Handles a request, and returns the headers set on the response. */
const handle = Effect.fnUntraced(function*(
  { isClosing = false, ...req }: { readonly isClosing?: boolean; readonly [field: string]: unknown },
  response: object = {}
) {
  const headers: Record<string, unknown> = {}
  const server = { listening: true }
  const given = {
    req: { httpVersionMajor: 1, headers: {}, socket: { server }, ...req },
    setHeader: (name: string, value: unknown) => void (headers[name] = value),
    ...response
  }
  const work = HttpHooks.during((isServerClosing) => Effect.sync(() => {
    assert.isFalse(isServerClosing())
    if (isClosing) server.listening = false
    return isServerClosing()
  }))
  const seen = yield* Effect.provideService(work, HttpServerRequest, { response: given })
  return { seen, headers }
})

describe("a server that closes", () => {
  it.effect("closes the connection after the response, so that it receives no further request", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* handle({ isClosing: true }), { seen: true, headers: { connection: "close" } })
      assert.deepStrictEqual(yield* handle({}), { seen: false, headers: {} })
      // HTTP/2 forbids this header.
      assert.deepStrictEqual(yield* handle({ isClosing: true, httpVersionMajor: 2 }), { seen: true, headers: {} })
    }))
})

describe("a page", () => {
  it.effect("may read the response if its origin has the same host, on any port", () =>
    Effect.gen(function*() {
      const cases = [
        ["http://n1.example:8101", "n1.example:8102", true],
        ["https://N1.example", "n1.EXAMPLE", true],
        ["http://[::1]:1", "[::1]:2", true],
        ["http://[::1]:1", "[::2]:2", false],
        ["http://n1.example.evil", "n1.example", false],
        ["null", "null", false]
      ] as const
      for (const [origin, host, isAllowed] of cases) {
        const { headers } = yield* handle({ headers: { origin, host } })
        assert.deepStrictEqual(headers, isAllowed ? { "access-control-allow-origin": origin } : {}, origin)
      }
    }))
})

describe("a server that is not Node's", () => {
  it.effect("gets its response without any header", () =>
    Effect.gen(function*() {
      const req = { headers: { origin: "http://n1", host: "n1" } }
      assert.deepStrictEqual(yield* handle({ ...req, isClosing: true }, { setHeader: undefined }), {
        seen: true,
        headers: {}
      })
      assert.deepStrictEqual(yield* handle({ socket: null }), { seen: false, headers: {} })
      assert.strictEqual(yield* HttpHooks.during(() => Effect.succeed("an answer")), "an answer")
    }))
})
