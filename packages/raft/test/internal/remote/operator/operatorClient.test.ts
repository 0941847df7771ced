/** Tests operator requests over an unreliable network. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { Unreachable } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import { type Endpoints, type Failure, failureOf } from "../../../../src/internal/remote/client/failover.ts"
import { Remote } from "../../../../src/internal/remote/operator/operatorClient.ts"
import * as Operations from "../../../../src/internal/remote/protocol/operatorApi.ts"

/** A node that returns the given responses in order, each after `delay` milliseconds. */
const make = (delay: number, ...responses: ReadonlyArray<object>) => {
  const rest = [...responses]
  return new Remote("n1", {
    endpoints: {
      request: (node, _request, { limit, onSend }) =>
        Effect.suspend((): Effect.Effect<string | Failure> => {
          onSend()
          return delay > limit
            ? Effect.as(Effect.sleep(limit), { ...failureOf(node, "Silent", "silent", false), isTimeout: true })
            : Effect.delay(Effect.succeed(JSON.stringify(rest.shift())), delay)
        })
    },
    timeout: 5000
  })
}

const settled = Effect.fnUntraced(function*<A, E>(effect: Effect.Effect<A, E>) {
  const fiber = yield* Effect.forkChild(effect, { startImmediately: true })
  yield* TestClock.adjust(20_000)
  return fiber.pollUnsafe()
})

describe("an operator", () => {
  it.effect("tolerates a slow network, but eventually times out", () =>
    Effect.gen(function*() {
      const moved = [{ key: 1 }, { ok: "n2" }]
      assert.deepStrictEqual(
        yield* settled(make(900, ...moved).run(Operations.transfer, { to: "n2" })),
        Exit.succeed("n2")
      )
      const silent = yield* settled(Effect.flip(make(6000, ...moved).run(Operations.transfer, { to: "n2" })))
      assert.isTrue(silent !== undefined && Exit.isSuccess(silent) && silent.value instanceof Unreachable)
    }))

  /** Returns the error of a request and the number of attempts. */
  const attempt = Effect.fnUntraced(function*(response: Failure | object, change = false) {
    let count = 0
    const send = () =>
      Effect.sync(() => {
        count++
        return "unreachable" in response ? response : JSON.stringify(response)
      })
    const remote = new Remote("n1", { endpoints: { request: send }, timeout: 5000 })
    const effect = change
      ? Effect.asVoid(remote.run(Operations.snapshot, {}))
      : Effect.asVoid(remote.ask(Operations.peers, {}))
    const error = yield* settled(Effect.flip(effect))
    return { error: String(error), count }
  })

  it.effect("fails immediately on a permanent error, and retries transient errors", () =>
    Effect.gen(function*() {
      const rejected = yield* attempt(failureOf("n1", "Secret", "n1 does not know the secret", true))
      assert.include(rejected.error, "request to n1 failed: n1 does not know the secret")
      assert.strictEqual(rejected.count, 1)
      const transient = [
        failureOf("n1", "Absent", "the connection was lost", false),
        { ...failureOf("n1", "Absent", "the connection attempt timed out", true), isTimeout: true },
        { nonsense: true }
      ]
      const details = [
        "the connection was lost",
        "the connection attempt timed out",
        "it is connected but does not respond"
      ]
      for (const [i, response] of transient.entries()) {
        const { count, error } = yield* attempt(response)
        assert.include(error, `request to n1 failed: ${details[i]}`)
        assert.isAtLeast(count, 3)
        assert.isBelow(count, 100)
      }
    }))

  it.effect("reports why the node rejected a request, or that its version is incompatible", () =>
    Effect.gen(function*() {
      const undecodable = "this version cannot decode its response"
      const responses = [
        [{ not: "understood" }, "it runs a version that does not support this request"],
        [{ not: "allowed" }, "its options forbid changes over the network"],
        [{ not: "now" }, "it is handling too many operator requests"],
        [{ not: "known" }, "it was restarted"],
        [{ ok: "peers" }, undecodable],
        [{ failed: "an error of a newer version" }, undecodable],
        [{ working: true }, undecodable]
      ] as const
      for (const [response, detail] of responses) {
        for (const change of [false, true]) {
          assert.include((yield* attempt(response, change)).error, `request to n1 failed: ${detail}`)
        }
      }
    }))

  it.effect("does not treat an overload response as proof that the change never started", () =>
    Effect.gen(function*() {
      const full = [{ not: "now" }, { not: "now" }]
      const moved = make(10, { key: 1 }, { working: true }, ...full, { ok: "n2" })
      assert.deepStrictEqual(yield* settled(moved.run(Operations.transfer, { to: "n2" })), Exit.succeed("n2"))
    }))

  it.effect("polls once per second while a change is in progress", () =>
    Effect.gen(function*() {
      const responses = [{ key: 1 }, { working: true }, { working: true }, { ok: "n2" }]
      let count = 0
      // A response has a network latency of 400 milliseconds.
      const send: Endpoints["request"] = (node, request, { limit }) => {
        count++
        const delay = request.includes("wait") ? 1400 : 400
        return delay > limit
          ? Effect.as(Effect.sleep(limit), { ...failureOf(node, "Silent", "silent", false), isTimeout: true })
          : Effect.delay(Effect.sync(() => JSON.stringify(responses.shift())), delay)
      }
      const remote = new Remote("n1", { endpoints: { request: send }, timeout: 5000 })
      assert.deepStrictEqual(yield* settled(remote.run(Operations.transfer, { to: "n2" })), Exit.succeed("n2"))
      assert.strictEqual(count, 4)
    }))

  it.effect("does not know the outcome of a change if the node was restarted meanwhile", () =>
    Effect.gen(function*() {
      const remote = make(10, { key: 1 }, { working: true }, { not: "known" })
      const exit = yield* settled(Effect.flip(remote.run(Operations.transfer, { to: "n2" })))
      assert.isTrue(exit !== undefined && Exit.isSuccess(exit) && exit.value._tag === "Unknown")
    }))
})
