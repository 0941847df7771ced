/** Tests a node that receives the requests of many clients in one turn of the event loop. */
import * as MetricsRoute from "@effect-raft/transport/MetricsRoute"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Metric, Schema, type Scope } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as RaftConfig from "effect-raft/RaftConfig"
import * as Replicated from "effect-raft/Replicated"
import { type Connection, type Notes, Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import * as VirtualTime from "../../../../../../test/fixtures/VirtualTime.ts"
import { readResponse, type Response } from "../../../../src/internal/remote/protocol/clientMessages.ts"
import { decode, encode } from "../../../../src/internal/remote/protocol/requestFraming.ts"
import { crowdSize, requestsPerTurn } from "../../../../src/internal/remote/server/requestIntake.ts"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: {},
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, { Total: (total) => total })
}

const clientChannel = 3

const make = Effect.fnUntraced(function*(config: Partial<RaftConfig.Options>) {
  const responses: Array<Response & { readonly number: number }> = []
  let deliver: Parameters<Notes["listen"]>[0] = () => {}
  const send: Notes["send"] = (_, note) => {
    const [number, text] = decode(note.subarray(1)) ?? assert.fail()
    return responses.push({ number, ...readResponse(text) ?? assert.fail() }) > 0
  }
  const connection: Connection = {
    send: () => false,
    setMembers: () => Effect.void,
    peers: Effect.succeed([]),
    notes: { send, listen: (receive) => void (deliver = receive) }
  }
  yield* Counter.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] } }).pipe(
    Layer.provide(MemoryStorage.layerDisk(MemoryStorage.makeDisk())),
    Layer.provide(Layer.succeed(Transport, { join: () => Effect.succeed(connection) })),
    Layer.provide(RaftConfig.layer(config)),
    Layer.build
  )
  yield* TestClock.adjust("2 seconds")
  let last = 0
  const request = (count: number, clientOf: (index: number) => string, body: object = { who: "members" }) => {
    for (let index = 0; index < count; index++) {
      deliver(Uint8Array.of(clientChannel, ...encode(last++, JSON.stringify(body))), clientOf(index), true)
    }
  }
  return { request, responses }
})

const metric = (pattern: string) =>
  Effect.map(MetricsRoute.text, (text) => Number(new RegExp(`^effect_raft_${pattern}.* (\\d+)$`, "m").exec(text)?.[1]))

const test = (
  name: string,
  body: (node: Effect.Success<ReturnType<typeof make>>) => Effect.Effect<void, never, Scope.Scope>,
  config: Partial<RaftConfig.Options> = {}
) =>
  it.effect(name, () =>
    Effect.flatMap(make(config), body).pipe(
      Effect.provideService(Metric.MetricRegistry, new Map()),
      Effect.provide(VirtualTime.layer)
    ))

/** Lets the event loop turn often enough for every test's requests. */
const turns = Effect.replicateEffect(Effect.yieldNow, 40)

describe("a node with many requests", () => {
  test("starts a few in each turn, and serves all of one client in order", ({ request, responses }) =>
    Effect.gen(function*() {
      request(1000, () => "busy")
      assert.strictEqual(responses.length, requestsPerTurn)
      yield* Effect.yieldNow
      assert.isAtMost(responses.length, 2 * requestsPerTurn)
      yield* turns
      const served = responses.filter(({ not }) => not === undefined).map(({ number }) => number)
      assert.deepStrictEqual(served, Array.from({ length: 1000 }, (_, index) => index))
    }))

  test("turns the rest of a crowd away at once, each with another delay", ({ request, responses }) =>
    Effect.gen(function*() {
      request(requestsPerTurn + crowdSize + 100, (index) => `client ${index}`)
      const pauses = responses.filter(({ isCrowded }) => isCrowded).map(({ pause = 0 }) => pause)
      assert.strictEqual(new Set(pauses).size, 100)
      assert.isAbove(Math.max(...pauses) - Math.min(...pauses), 900)
      // A call that has started must not lose its result.
      request(1, () => "late", { part: "sql", call: "a", from: 0, wait: 0 })
      yield* turns
      assert.strictEqual(responses.length, requestsPerTurn + crowdSize + 101)
      assert.strictEqual(yield* metric("client_requests_shed_total.*Crowded"), 100)
    }))

  test("queues no more than maxRequests", ({ request, responses }) =>
    Effect.sync(() => {
      request(1000, () => "busy")
      assert.strictEqual(responses.length, 990)
    }), { maxRequests: 10 })

  test("holds polls for 30 seconds, and counts them", ({ request, responses }) =>
    Effect.gen(function*() {
      const any = [{ tell: "app/Counter", wait: 10_000 }]
      for (const poll of ["a", "b", "c"]) request(1, () => poll, { any, poll, wait: 60_000 })
      yield* TestClock.adjust("29 seconds")
      assert.deepStrictEqual([yield* metric("client_polls"), yield* metric("client_requests_shed_total.*Full")], [2, 1])
      yield* TestClock.adjust("2 seconds")
      assert.deepStrictEqual([responses.length, yield* metric("client_polls")], [3, 0])
    }), { maxRequests: 2 })
})
