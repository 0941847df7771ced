/** What a node answers operators, request by request. */
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Random } from "effect"
import type { Notes } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import { handle, serve } from "../src/internal/remote/operator/operatorServer.ts"
import * as Operations from "../src/internal/remote/protocol/operatorApi.ts"
import { encode } from "../src/internal/remote/protocol/requestFraming.ts"

/** Starts a server whose snapshots end when the test says so, and returns a function that sends it a request. */
const start = Effect.fnUntraced(function*(allowsChanges = true) {
  const end = yield* Deferred.make<number>()
  const count = { taken: 0 }
  let deliver: (note: Uint8Array) => void = () => {}
  const answers: Array<unknown> = []
  const notes: Notes = {
    send: (_, note) => answers.push(JSON.parse(new TextDecoder().decode(note.subarray(4)))) > 0,
    listen: (receive) => void (deliver = (note) => receive(note, "operator", true))
  }
  const take = Effect.suspend(() => {
    count.taken++
    return Deferred.await(end)
  })
  yield* serve(notes, [
    handle(Operations.transfer, ({ to }) => Effect.succeed(to)),
    handle(Operations.snapshot, () => take)
  ], allowsChanges)
  const ask = Effect.fnUntraced(function*(request: unknown) {
    const text = typeof request === "string" ? request : JSON.stringify(request)
    deliver(encode(1, text))
    yield* TestClock.adjust(10)
    return answers.pop()
  })
  return { ask, count, end }
})

const keyIn = (response: unknown): number =>
  typeof response === "object" && response !== null && "key" in response && typeof response.key === "number"
    ? response.key
    : assert.fail(JSON.stringify(response))

const seeded = <A, E, R>(effect: Effect.Effect<A, E, R>) => Random.withSeed(effect, "server")

describe("a node that operators ask", () => {
  it.effect("begins a change once for each key, however often it is asked", () =>
    seeded(Effect.gen(function*() {
      const { ask, count, end } = yield* start()
      const request = { do: "snapshot", payload: {}, key: keyIn(yield* ask({ open: "snapshot" })), wait: 5 }
      assert.deepStrictEqual(yield* ask(request), { working: true })
      assert.deepStrictEqual(yield* ask(request), { working: true })
      yield* Deferred.succeed(end, 7)
      assert.deepStrictEqual(yield* ask(request), { ok: 7 })
      assert.deepStrictEqual(yield* ask(request), { ok: 7 })
      assert.strictEqual(count.taken, 1)
    })))

  it.effect("does not begin a change with a key that it has not given out, as after a restart", () =>
    seeded(Effect.gen(function*() {
      const { ask, count } = yield* start()
      assert.deepStrictEqual(yield* ask({ do: "snapshot", payload: {}, key: 7, wait: 5 }), { not: "known" })
      assert.strictEqual(count.taken, 0)
    })))

  it.effect("works on 64 changes at most, and forgets those that have ended first", () =>
    seeded(Effect.gen(function*() {
      const { ask, count, end } = yield* start()
      const moved = { do: "transfer", payload: { to: "n2" }, key: keyIn(yield* ask({ open: "transfer" })), wait: 5 }
      assert.deepStrictEqual(yield* ask(moved), { ok: "n2" })
      for (let number = 0; number < 64; number++) {
        yield* ask({ do: "snapshot", payload: {}, key: keyIn(yield* ask({ open: "snapshot" })), wait: 5 })
      }
      assert.strictEqual(count.taken, 64)
      assert.deepStrictEqual(yield* ask(moved), { not: "known" })
      assert.deepStrictEqual(yield* ask({ open: "snapshot" }), { not: "now" })
      yield* Deferred.succeed(end, 7)
      keyIn(yield* ask({ open: "snapshot" }))
    })))

  it.effect("works on requests of four megabytes at most", () =>
    seeded(Effect.gen(function*() {
      const { ask, end } = yield* start()
      const large = Effect.gen(function*() {
        const key = keyIn(yield* ask({ open: "snapshot" }))
        return yield* ask({ do: "snapshot", payload: {}, key, wait: 5000, rest: "x".repeat(1024 * 1024) })
      })
      for (let count = 0; count < 4; count++) assert.isUndefined(yield* large)
      // Small ones still find room.
      assert.deepStrictEqual(yield* large, { not: "now" })
      yield* Deferred.succeed(end, 7)
      assert.deepStrictEqual(yield* large, { ok: 7 })
    })))

  it.effect("changes nothing if its options forbid it", () =>
    seeded(Effect.gen(function*() {
      const { ask } = yield* start(false)
      assert.deepStrictEqual(yield* ask({ open: "snapshot" }), { not: "allowed" })
    })))

  it.effect("refuses what makes no sense", () =>
    seeded(Effect.gen(function*() {
      const { ask } = yield* start()
      const key = keyIn(yield* ask({ open: "transfer" }))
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
      for (const request of requests) assert.deepStrictEqual(yield* ask(request), { not: "understood" })
    })))
})
