import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Option, Schema, Stream } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import { Raft } from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { settle } from "../../../../../../test/fixtures/VirtualTime.ts"
import { type Endpoints, failureOf } from "../../../../src/internal/remote/client/failover.ts"
import * as Client from "../../../../src/internal/remote/client/remoteClient.ts"
import { readRequest, readResponse, write } from "../../../../src/internal/remote/protocol/clientMessages.ts"
import * as Registry from "../../../../src/internal/service/definition/registry.ts"
import * as ClientStreams from "../../../../src/internal/service/watch/clientStreams.ts"

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: {
    Total: Replicated.query({ success: Schema.Int }),
    IsEven: Replicated.query({ success: Schema.Boolean })
  }
}) {
  static readonly layer = Counter.toLayer(0, {
    Add: (total, { amount }) => [total + amount, total + amount],
    Total: (total) => total,
    IsEven: (total) => total % 2 === 0
  })
}

/** A single-node cluster, and a client whose open requests are observable. */
const start = Effect.fnUntraced(function*() {
  const node = Counter.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
    Layer.provide(MemoryStorage.layer),
    Layer.provide(MemoryNetwork.layerTransport),
    Layer.provide(MemoryNetwork.layer())
  )
  const context = yield* Layer.build(node)
  const answer = (request: string) =>
    Effect.provideService(Replicated.handleRequest(request, { allows: () => true }), Raft, Context.get(context, Raft))
  const open: Array<string> = []
  const endpoints: Endpoints = {
    members: () => ["n1"],
    request: (_, request) =>
      Effect.suspend((): ReturnType<Endpoints["request"]> => {
        open.push(request)
        return answer(request)
      }).pipe(Effect.ensuring(Effect.sync(() => void open.splice(open.indexOf(request), 1))))
  }
  const client = (yield* Client.make(endpoints, 5000))(Registry.find(Counter))
  const received: Array<unknown> = []
  const listen = <A, E>(updates: Stream.Stream<A, E>) =>
    Effect.forkChild(Stream.runForEach(updates, (each) => Effect.sync(() => received.push(each))), {
      startImmediately: true
    })
  const watch = (tag: string) => listen(ClientStreams.watch(client, { tag, payload: {}, options: undefined }))
  const [total] = [yield* watch("Total"), yield* watch("IsEven")]
  yield* listen(Stream.map(ClientStreams.changes(client, undefined), ({ _tag }) => _tag))
  yield* TestClock.adjust(2000)
  return { answer, counter: Context.get(context, Counter), received, open, total }
})

const requestsIn = (bodies: ReadonlyArray<string>) =>
  bodies.map((text) => {
    const request = readRequest(text)
    return request !== undefined && "any" in request ? request.any.length : 1
  })

/** Advances time until these requests are open. Under load, fibers may need several steps. */
const awaitOpen = Effect.fnUntraced(function*(open: ReadonlyArray<string>, expected: ReadonlyArray<number>) {
  for (let step = 0; step < 1000 && String(requestsIn(open)) !== String(expected); step++) yield* TestClock.adjust(1)
  assert.deepStrictEqual(requestsIn(open), expected)
})

describe("the streams of a remote client", () => {
  it.effect("share one request", () =>
    Effect.gen(function*() {
      const { counter, received, open } = yield* start()
      assert.deepStrictEqual(received.splice(0), [0, true])
      yield* awaitOpen(open, [3])
      yield* settle(counter.Add({ amount: 2 }))
      yield* TestClock.adjust(100)
      assert.sameDeepMembers(received.splice(0), [2, "Applied"])
      yield* settle(counter.Add({ amount: 1 }))
      yield* TestClock.adjust(100)
      assert.sameDeepMembers(received, [3, false, "Applied"])
      yield* awaitOpen(open, [3])
    }))

  it.effect("are polled only while they have a consumer", () =>
    Effect.gen(function*() {
      const { counter, open, total } = yield* start()
      yield* Fiber.interrupt(total)
      yield* settle(counter.Add({ amount: 0 }))
      yield* TestClock.adjust(100)
      yield* awaitOpen(open, [2])
    }))

  it.effect("time out if no member sends a first result", () =>
    Effect.gen(function*() {
      const failed = (reason: "Silent" | "Refused") =>
        Effect.delay(Effect.succeed(failureOf("n1", reason, "no response", true)), 100)
      for (
        const [answer, expected] of [
          [Effect.never, "Unknown"],
          [failed("Silent"), "Unknown"],
          [failed("Refused"), "NotLeader"]
        ] as const
      ) {
        const endpoints: Endpoints = { members: () => ["n1"], request: () => answer }
        const client = (yield* Client.make(endpoints, 5000))(Registry.find(Counter))
        const watch = Stream.runDrain(ClientStreams.watch(client, { tag: "Total", payload: {}, options: undefined }))
        const watching = yield* Effect.forkChild(Effect.flip(watch), { startImmediately: true })
        yield* TestClock.adjust(4999)
        assert.isUndefined(watching.pollUnsafe())
        yield* TestClock.adjust(1)
        assert.propertyVal(yield* Fiber.join(watching), "_tag", expected)
      }
    }))

  it.effect("fail over if a member lacks the query, and fail if all do", () =>
    Effect.gen(function*() {
      const lacking = new Set(["n1"])
      let [requests, polls] = [0, 0]
      // The first poll expires without a result.
      const open = [{ open: true } as const]
      const endpoints: Endpoints = {
        members: () => ["n1", "n2"],
        request: (member, request) => {
          requests++
          const isPoll = "any" in (readRequest(request) ?? {})
          const lack = { absent: "this member has no query app/Counter.Total" }
          const update = { outcomes: [lacking.has(member) ? lack : open.pop() ?? { ok: 7 }], hash: "7" }
          if (isPoll) polls++
          return Effect.succeed(write(isPoll ? { any: [[0, update]], seen: 1 } : { ...update, seen: 1 }))
        }
      }
      const client = (yield* Client.make(endpoints, 5000))(Registry.find(Counter))
      const first = Stream.runHead(ClientStreams.watch(client, { tag: "Total", payload: {}, options: undefined }))
      assert.deepStrictEqual(yield* settle(first), Option.some(7))
      lacking.add("n2")
      requests = polls = 0
      assert.include(String(yield* settle(Effect.flip(first))), "this member has no query")
      assert.isBelow(polls, 20)
      // After each failed poll, the client also tries a query on both members.
      assert.isBelow(requests, 50)
    }))
})

describe("a member that clients watch", () => {
  it.effect("completes a long poll when the same client sends another one", () =>
    Effect.gen(function*() {
      const { answer } = yield* start()
      const request = write({ any: [{ tell: "app/Counter", wait: 10_000 }], poll: "p", wait: 10_000 })
      const first = yield* Effect.forkChild(answer(request), { startImmediately: true })
      yield* TestClock.adjust(100)
      assert.isUndefined(first.pollUnsafe())
      yield* Effect.forkChild(answer(request), { startImmediately: true })
      yield* TestClock.adjust(100)
      assert.deepStrictEqual(readResponse(yield* Fiber.join(first))?.any?.map(([, { changes }]) => changes), [[]])
    }))

  it.effect("delivers the updates of the other streams even if it cannot serve one", () =>
    Effect.gen(function*() {
      const { answer } = yield* start()
      const any = [
        { tell: "app/Later", wait: 10_000 },
        { see: ["app/Counter", "Total", {}], unlike: "", seen: 0, wait: 10_000 }
      ] as const
      const response = readResponse(yield* settle(answer(write({ any, poll: "p", wait: 10_000 }))))
      assert.deepStrictEqual(response?.any?.map(([index, { outcomes }]) => [index, outcomes]), [
        [0, [{ absent: "this member has no query app/Later.changes" }]],
        [1, [{ ok: 0 }]]
      ])
      assert.isUndefined(response?.not)
    }))
})
