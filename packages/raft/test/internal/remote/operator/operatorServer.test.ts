/** Tests how a node responds to each operator request. */
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Random } from "effect"
import type { Notes } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import { handle, serve } from "../../../../src/internal/remote/operator/operatorServer.ts"
import * as Operations from "../../../../src/internal/remote/protocol/operatorApi.ts"
import { encode } from "../../../../src/internal/remote/protocol/requestFraming.ts"

/**
 * Starts a server whose snapshots complete when the test resolves `end`. Returns a function that sends it a request.
 */
const start = Effect.fnUntraced(function*(allowsChanges = true, isOperator = true) {
  const end = yield* Deferred.make<number>()
  const count = { taken: 0 }
  let deliver: (note: Uint8Array) => void = () => {}
  const responses: Array<unknown> = []
  const notes: Notes = {
    send: (_, note) => responses.push(JSON.parse(new TextDecoder().decode(note.subarray(4)))) > 0,
    listen: (receive) => void (deliver = (note) => receive(note, "operator", true, isOperator))
  }
  const take = Effect.suspend(() => {
    count.taken++
    return Deferred.await(end)
  })
  yield* serve(notes, [
    handle(Operations.transfer, ({ to }) => Effect.succeed(to)),
    handle(Operations.snapshot, () => take)
  ], allowsChanges)
  const send = Effect.fnUntraced(function*(request: unknown) {
    const text = typeof request === "string" ? request : JSON.stringify(request)
    deliver(encode(1, text))
    yield* TestClock.adjust(10)
    return responses.pop()
  })
  return { send, count, end }
})

const keyIn = (response: unknown): number =>
  typeof response === "object" && response !== null && "key" in response && typeof response.key === "number"
    ? response.key
    : assert.fail(JSON.stringify(response))

const seeded = <A, E, R>(effect: Effect.Effect<A, E, R>) => Random.withSeed(effect, "server")

describe("the operator server", () => {
  it.effect("refuses a client's change in a form that 0.12.0 reads as forbidden", () =>
    Effect.gen(function*() {
      const { send } = yield* start(true, false)
      assert.deepStrictEqual(yield* send({ open: "snapshot" }), { not: "allowed", needsOperator: true })
    }))

  it.effect("starts a change once per key, however often the request is retried", () =>
    seeded(Effect.gen(function*() {
      const { send, count, end } = yield* start()
      const request = { do: "snapshot", payload: {}, key: keyIn(yield* send({ open: "snapshot" })), wait: 5 }
      assert.deepStrictEqual(yield* send(request), { working: true })
      assert.deepStrictEqual(yield* send(request), { working: true })
      yield* Deferred.succeed(end, 7)
      assert.deepStrictEqual(yield* send(request), { ok: 7 })
      assert.deepStrictEqual(yield* send(request), { ok: 7 })
      assert.strictEqual(count.taken, 1)
    })))

  it.effect("does not start a change with a key that it did not issue, such as after a restart", () =>
    seeded(Effect.gen(function*() {
      const { send, count } = yield* start()
      assert.deepStrictEqual(yield* send({ do: "snapshot", payload: {}, key: 7, wait: 5 }), { not: "known" })
      assert.strictEqual(count.taken, 0)
    })))

  it.effect("tracks at most 64 changes, and evicts completed changes first", () =>
    seeded(Effect.gen(function*() {
      const { send, count, end } = yield* start()
      const moved = { do: "transfer", payload: { to: "n2" }, key: keyIn(yield* send({ open: "transfer" })), wait: 5 }
      assert.deepStrictEqual(yield* send(moved), { ok: "n2" })
      for (let number = 0; number < 64; number++) {
        yield* send({ do: "snapshot", payload: {}, key: keyIn(yield* send({ open: "snapshot" })), wait: 5 })
      }
      assert.strictEqual(count.taken, 64)
      assert.deepStrictEqual(yield* send(moved), { not: "known" })
      assert.deepStrictEqual(yield* send({ open: "snapshot" }), { not: "now" })
      yield* Deferred.succeed(end, 7)
      keyIn(yield* send({ open: "snapshot" }))
    })))

  it.effect("limits pending requests to four megabytes", () =>
    seeded(Effect.gen(function*() {
      const { send, end } = yield* start()
      const large = Effect.gen(function*() {
        const key = keyIn(yield* send({ open: "snapshot" }))
        return yield* send({ do: "snapshot", payload: {}, key, wait: 5000, rest: "x".repeat(1024 * 1024) })
      })
      for (let count = 0; count < 4; count++) assert.isUndefined(yield* large)
      // Small requests are still accepted.
      assert.deepStrictEqual(yield* large, { not: "now" })
      yield* Deferred.succeed(end, 7)
      assert.deepStrictEqual(yield* large, { ok: 7 })
    })))

  it.effect("rejects changes if its options forbid them", () =>
    seeded(Effect.gen(function*() {
      const { send } = yield* start(false)
      assert.deepStrictEqual(yield* send({ open: "snapshot" }), { not: "allowed" })
    })))

  it.effect("rejects malformed requests", () =>
    seeded(Effect.gen(function*() {
      const { send } = yield* start()
      const key = keyIn(yield* send({ open: "transfer" }))
      const requests = [
        "{",
        {},
        { open: "explode" },
        { ask: "snapshot", payload: {} },
        { do: "explode", payload: {}, key, wait: 5 },
        { do: "transfer", payload: { to: 7 }, key, wait: 5 },
        { do: "transfer", payload: { to: "n2" }, key, wait: 10_001 },
        { open: "transfer", rest: " ".repeat(1024 * 1024 + 256) }
      ]
      for (const request of requests) assert.deepStrictEqual(yield* send(request), { not: "understood" })
    })))
})
