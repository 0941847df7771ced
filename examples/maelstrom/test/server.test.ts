import { assert, describe, it } from "@effect/vitest"
import { Effect, References } from "effect"
import { Busy, Fatal, NotLeader, Unknown } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as Json from "../src/Json.ts"
import type { Kv } from "../src/Kv.ts"
import * as Message from "../src/Message.ts"
import * as Network from "../src/Network.ts"
import * as Server from "../src/Server.ts"

type StubResult = ReturnType<Kv["Service"]["Write"]>

/** A server whose replicated service is a stub. */
const serve = Effect.fnUntraced(function*(result: StubResult) {
  const written: Array<Message.Message> = []
  const write = (line: string): boolean => {
    const message = Message.parse(line)
    if (message === undefined) return false
    written.push(message)
    return true
  }
  const network = Network.make({ write, warn: () => {} })
  const kv: Kv["Service"] = {
    Write: () => result,
    Cas: () => Effect.as(result, { _tag: "Mismatch", actual: "1" }),
    Read: ({ key }) => Effect.as(result, key === `"missing"` ? null : `{"a":[1]}`)
  }
  yield* Server.serve({ network, kv })
  const receive = (src: string, body: Message.Body) => network.receive(Message.print({ src, dest: "n1", body }))
  const replies = () => written.filter(({ dest }) => dest === "c1").map(({ body }) => body)
  return { receive, replies }
})

const write = { type: "write", msg_id: 5, key: 1, value: 2 }
const succeeds: StubResult = Effect.succeed(null)

const codeOf = Effect.fnUntraced(function*(result: StubResult) {
  const { replies, receive } = yield* serve(result)
  receive("c1", write)
  yield* Effect.yieldNow
  const [body] = replies()
  assert.strictEqual(body?.["in_reply_to"], 5)
  return body?.["code"]
})

describe("a request", () => {
  it.effect("gets a reply with exactly the workload's fields", () =>
    Effect.gen(function*() {
      const { replies, receive } = yield* serve(succeeds)

      receive("c1", { type: "read", msg_id: 1, key: { any: "key" } })
      receive("c1", write)
      receive("c1", { type: "cas", msg_id: 3, key: 1, from: 2, to: 3 })
      receive("c1", { type: "read", msg_id: 4, key: "missing" })
      yield* Effect.yieldNow

      const [read, wrote, cas, missing] = replies()
      assert.deepStrictEqual(read, { type: "read_ok", value: { a: [1] }, in_reply_to: 1 })
      assert.deepStrictEqual(wrote, { type: "write_ok", in_reply_to: 5 })
      assert.deepStrictEqual([cas?.["type"], cas?.["code"]], ["error", 22])
      assert.deepStrictEqual([missing?.["type"], missing?.["code"]], ["error", 20])
    }))

  it.effect("with missing, too deep or too long fields is rejected as malformed", () =>
    Effect.gen(function*() {
      const { replies, receive } = yield* serve(Effect.die("the service must not be called"))
      const deep = JSON.parse("[".repeat(1000) + "]".repeat(1000))

      const bodies = [
        { type: "read" },
        { type: "write", key: 1 },
        { type: "cas", key: 1, from: 1 },
        { type: "read", key: deep },
        { type: "write", key: 1, value: "x".repeat(Json.maxLength) }
      ]

      for (const body of bodies) receive("c1", { ...body, msg_id: 1 })
      yield* Effect.yieldNow

      assert.deepStrictEqual(replies().map(({ code }) => code), [12, 12, 12, 12, 12])
    }))

  it.effect("gets a definite error only if it did not happen", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* codeOf(Effect.fail(new NotLeader({ leader: undefined }))), 11)
      assert.strictEqual(yield* codeOf(Effect.fail(new NotLeader({ leader: "n1" }))), 11)
      assert.strictEqual(yield* codeOf(Effect.fail(new Busy({ retryAfter: 1 }))), 11)
      assert.strictEqual(yield* codeOf(Effect.fail(new Unknown({ position: undefined }))), 0)
      assert.strictEqual(yield* codeOf(Effect.fail(new Fatal({ reason: "Storage", cause: "x" }))), 13)
      assert.strictEqual(yield* codeOf(Effect.die("a mistake")), 13)
    }).pipe(Effect.provideService(References.MinimumLogLevel, "None")))

  it.effect("beyond the in-flight limit is rejected until another completes", () =>
    Effect.gen(function*() {
      const { replies, receive } = yield* serve(Effect.as(Effect.sleep(1000), null))

      for (let count = 0; count < 1025; count++) receive("c1", write)
      assert.deepStrictEqual(replies().map(({ code }) => code), [11])
      yield* TestClock.adjust(1000)
      receive("c1", write)
      yield* TestClock.adjust(1000)

      assert.deepStrictEqual(replies().slice(1).every(({ type }) => type === "write_ok"), true)
      assert.strictEqual(replies().length, 1026)
    }))
})
