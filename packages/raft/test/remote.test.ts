/** Tests how an operator asks a node over a bad network. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { Unreachable } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import { type Endpoints, type Failure, failureOf } from "../src/internal/remote/client/failover.ts"
import { Remote } from "../src/internal/remote/operator/operatorClient.ts"
import * as Operations from "../src/internal/remote/protocol/operatorApi.ts"

/** A node that answers each request after some milliseconds, with one response after the other. */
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
  it.effect("has patience with a slow network, but not without end", () =>
    Effect.gen(function*() {
      const moved = [{ key: 1 }, { ok: "n2" }]
      assert.deepStrictEqual(
        yield* settled(make(900, ...moved).run(Operations.transfer, { to: "n2" })),
        Exit.succeed("n2")
      )
      const silent = yield* settled(Effect.flip(make(6000, ...moved).run(Operations.transfer, { to: "n2" })))
      assert.isTrue(silent !== undefined && Exit.isSuccess(silent) && silent.value instanceof Unreachable)
    }))

  /** What comes of a request, and how often the node was asked. */
  const asking = Effect.fnUntraced(function*(answer: Failure | object, change = false) {
    let count = 0
    const ask = () =>
      Effect.sync(() => {
        count++
        return "unreachable" in answer ? answer : JSON.stringify(answer)
      })
    const remote = new Remote("n1", { endpoints: { request: ask }, timeout: 5000 })
    const asked = change
      ? Effect.asVoid(remote.run(Operations.snapshot, {}))
      : Effect.asVoid(remote.ask(Operations.peers, {}))
    const error = yield* settled(Effect.flip(asked))
    return { error: String(error), count }
  })

  it.effect("is told at once what is wrong with the node, and asks again after what may pass", () =>
    Effect.gen(function*() {
      const refused = yield* asking(failureOf("n1", "Secret", "n1 does not know the secret", true))
      assert.include(refused.error, "request to n1 failed: n1 does not know the secret")
      assert.strictEqual(refused.count, 1)
      const passing = [
        failureOf("n1", "Absent", "the connection was lost", false),
        { ...failureOf("n1", "Absent", "the connection attempt timed out", true), isTimeout: true },
        { nonsense: true }
      ]
      const details = [
        "the connection was lost",
        "the connection attempt timed out",
        "it is connected but does not respond"
      ]
      for (const [place, answer] of passing.entries()) {
        const { count, error } = yield* asking(answer)
        assert.include(error, `request to n1 failed: ${details[place]}`)
        assert.isAtLeast(count, 3)
        assert.isBelow(count, 100)
      }
    }))

  it.effect("is told why the node has done nothing, or that it speaks another version", () =>
    Effect.gen(function*() {
      const foreign = "this version cannot decode its response"
      const answers = [
        [{ not: "understood" }, "it runs a version that does not support this request"],
        [{ not: "allowed" }, "its options forbid changes over the network"],
        [{ not: "now" }, "it is handling too many operator requests"],
        [{ not: "known" }, "it was restarted"],
        [{ ok: "peers" }, foreign],
        [{ failed: "what only later versions know" }, foreign],
        [{ working: true }, foreign]
      ] as const
      for (const [answer, detail] of answers) {
        for (const change of [false, true]) {
          assert.include((yield* asking(answer, change)).error, `request to n1 failed: ${detail}`)
        }
      }
    }))

  it.effect("does not take a node that is full for one that has not begun the change", () =>
    Effect.gen(function*() {
      const full = [{ not: "now" }, { not: "now" }]
      const moved = make(10, { key: 1 }, { working: true }, ...full, { ok: "n2" })
      assert.deepStrictEqual(yield* settled(moved.run(Operations.transfer, { to: "n2" })), Exit.succeed("n2"))
    }))

  it.effect("asks once for each second in which a node works on a change", () =>
    Effect.gen(function*() {
      const answers = [{ key: 1 }, { working: true }, { working: true }, { ok: "n2" }]
      let count = 0
      // A response needs 400 milliseconds on the line.
      const ask: Endpoints["request"] = (node, request, { limit }) => {
        count++
        const delay = request.includes("wait") ? 1400 : 400
        return delay > limit
          ? Effect.as(Effect.sleep(limit), { ...failureOf(node, "Silent", "silent", false), isTimeout: true })
          : Effect.delay(Effect.sync(() => JSON.stringify(answers.shift())), delay)
      }
      const remote = new Remote("n1", { endpoints: { request: ask }, timeout: 5000 })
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
