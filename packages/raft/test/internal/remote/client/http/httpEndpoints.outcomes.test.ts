/** Tests that a failed HTTP request counts as unprocessed only if no copy of it can have reached a member. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { afterEach, vi } from "vitest"
import * as Deadlines from "../../../../../src/internal/primitives/deadlines.ts"
import * as HttpEndpoints from "../../../../../src/internal/remote/client/http/httpEndpoints.ts"
import * as HttpFailure from "../../../../../src/shared/HttpFailure.ts"

const systemError = (syscall: string, code: string) => Object.assign(new Error(`${syscall} ${code}`), { code, syscall })
const isCertain = (cause: Error) => HttpFailure.ofError(new TypeError("fetch failed", { cause })).isCertain

describe("an error of fetch", () => {
  it.each(["EHOSTUNREACH", "ENETUNREACH", "ECONNREFUSED"])("with %s is certain only while connecting", (code) => {
    const errors = ["connect", "read", "write"].map((syscall) => systemError(syscall, code))
    assert.deepStrictEqual(errors.map(isCertain), [true, false, false])
    assert.isTrue(isCertain(Object.assign(new AggregateError([errors[0], errors[0]]), { code })))
  })

  it.each([
    ["ERR_SSL_DECRYPTION_FAILED_OR_BAD_RECORD_MAC", false],
    ["ERR_SSL_TLSV1_ALERT_INTERNAL_ERROR", false],
    ["ERR_TLS_SESSION_ATTACK", false],
    ["ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED", true],
    ["ERR_SSL_TLSV1_ALERT_UNKNOWN_CA", true]
  ])("with %s is certain: %s", (code, expected) => {
    assert.strictEqual(isCertain(Object.assign(new Error("TLS failed"), { code })), expected)
  })

  it("is uncertain if only its message resembles a code", () => {
    assert.isFalse(isCertain(new Error("lost the connection to /CONCERTS")))
  })
})

const url = "http://n1.invalid/"
const refused = systemError("connect", "ECONNREFUSED")
const lost = new TypeError("Failed to fetch")
const expired = JSON.stringify({ seen: 1, not: "session" })
const status = (code: number) => new Response("", { status: code })

/** Sends one request with renewable headers. Each call of `fetch` consumes one of `results`. */
const send = Effect.fnUntraced(function*(...results: Array<Response | Error>) {
  vi.stubGlobal("fetch", () => {
    const result = results.shift()
    return result instanceof Response ? Promise.resolve(result) : Promise.reject(result ?? refused)
  })
  const { request } = HttpEndpoints.make([url], Effect.succeed({}), yield* Deadlines.make)
  const result = yield* request(url, "", { connect: 1000, limit: 1000, timeout: 1000, onSend: () => {} })
  assert.isEmpty(results)
  return result
})

describe("a request", () => {
  afterEach(() => void vi.unstubAllGlobals())

  it.effect("may have been processed if its response body fails, whatever the error", () =>
    Effect.gen(function*() {
      const response = Object.assign(status(200), { text: () => Promise.reject(refused) })
      assert.deepInclude(yield* send(response), { isCertain: false })
    }))

  it.effect("that the CORS fallback resends is uncertain if any copy is", () =>
    Effect.gen(function*() {
      vi.stubGlobal("location", { origin: "http://page.invalid" })
      assert.deepInclude(yield* send(lost, status(401), status(403)), { isCertain: false, isDenied: true })
      for (const results of [[lost, status(413)], [lost, refused], [refused, lost], [status(415), lost]]) {
        assert.deepInclude(yield* send(...results), { isCertain: false })
      }
      assert.deepInclude(yield* send(lost, status(401), refused), { isCertain: false })
      assert.deepInclude(yield* send(lost, new Response(expired)), { isCertain: false })
      assert.strictEqual(yield* send(lost, new Response("done")), "done")
      assert.strictEqual(yield* send(status(415), new Response(expired)), expired)
      assert.deepInclude(yield* send(status(415), status(401), status(401)), { isCertain: true })
    }))

  it.effect("that is resent with renewed headers is uncertain if the denial followed a redirect", () =>
    Effect.gen(function*() {
      const redirected = Object.defineProperty(status(401), "redirected", { value: true })
      assert.deepInclude(yield* send(redirected, refused), { isCertain: false })
      assert.deepInclude(yield* send(status(401), refused), { isCertain: true })
    }))
})
