import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Schema, Scope } from "effect"
import { Busy, NotLeader, Unknown } from "effect-raft/RaftError"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import type { ReadRequest } from "../src/internal/driver/requests/reads.ts"
import * as Deadlines from "../src/internal/primitives/deadlines.ts"
import * as Failover from "../src/internal/remote/client/failover.ts"
import { readRequest, type RunQueries, write } from "../src/internal/remote/protocol/clientMessages.ts"
import * as Operations from "../src/internal/remote/protocol/payloadCodecs.ts"
import * as QueryHandler from "../src/internal/remote/server/queryHandler.ts"
import * as Registry from "../src/internal/service/registry.ts"
import { makeQueries } from "./ClientQueues.ts"
import { settle } from "./VirtualTime.ts"

/** A client of one member, which answers each query with its payload after 10 ms. It answers only so many at once. */
const start = Effect.fnUntraced(function*(atOnce: number) {
  const requests: Array<RunQueries> = []
  const underWay = { now: 0, most: 0 }
  const endpoints: Failover.Endpoints = {
    members: () => ["n1"],
    request: (_, text) =>
      Effect.suspend(() => {
        const request = readRequest(text)
        if (request === undefined || !("see" in request)) return assert.fail(text)
        requests.push(request)
        underWay.most = Math.max(underWay.most, ++underWay.now)
        const outcomes = [request.see, ...request.more ?? []].map(([, , payload]) => ({ ok: payload }))
        return Effect.sync(() => {
          underWay.now--
          return write({ outcomes: outcomes.slice(0, atOnce), seen: 1 })
        }).pipe(Effect.delay(10))
      })
  }
  const ask = yield* makeQueries({ failover: Failover.make(endpoints), requestTimeout: 5000 })
  const sizes = () => requests.splice(0).map(({ more = [] }) => 1 + more.length)
  return {
    ask: (payload: number, options = {}) => ask(["app/Counter", "Total", payload], options),
    requests,
    sizes,
    underWay
  }
})

/** Asks all queries at once. */
const together = (count: number, ask: (payload: number) => Effect.Effect<unknown, unknown>) =>
  settle(Effect.forEach(numbers(count), ask, { concurrency: "unbounded" }))

const numbers = (count: number) => Array.from({ length: count }, (_, place) => place)

describe("queries of a client outside of the cluster", () => {
  it.effect("share a request if they are asked together", () =>
    Effect.gen(function*() {
      const { ask, sizes } = yield* start(256)
      assert.deepStrictEqual(yield* together(60, (each) => ask(each)), numbers(60))
      assert.deepStrictEqual(sizes(), [60])
    }))

  it.effect("share two requests if they are many, and as many as they need if they are more", () =>
    Effect.gen(function*() {
      const { ask, sizes } = yield* start(256)
      assert.deepStrictEqual(yield* together(100, (each) => ask(each)), numbers(100))
      assert.deepStrictEqual(sizes(), [64, 36])
      assert.deepStrictEqual(yield* together(300, (each) => ask(each)), numbers(300))
      assert.deepStrictEqual(sizes(), [150, 150])
      assert.deepStrictEqual(yield* together(600, (each) => ask(each)), numbers(600))
      assert.deepStrictEqual(sizes(), [256, 256, 88])
    }))

  it.effect("wait for the next request while four are under way", () =>
    Effect.gen(function*() {
      const { ask, sizes } = yield* start(256)
      const asked: Array<Fiber.Fiber<unknown, unknown>> = []
      for (const each of numbers(9)) {
        asked.push(yield* Effect.forkChild(ask(each), { startImmediately: true }))
        yield* TestClock.adjust(1)
      }
      yield* TestClock.adjust(20)
      assert.deepStrictEqual(yield* Effect.forEach(asked, Fiber.join), numbers(9))
      assert.deepStrictEqual(sizes(), [1, 1, 1, 1, 5])
    }))

  it.effect("fail in time if no member answers", () =>
    Effect.gen(function*() {
      const endpoints: Failover.Endpoints = {
        members: () => ["n1"],
        request: (member, _text, { limit, onSend }) =>
          Effect.suspend(() => {
            onSend()
            const silent = { ...Failover.failureOf(member, "Silent", "silent", false), isTimeout: true }
            return Effect.delay(Effect.succeed(silent), limit)
          })
      }
      const ask = yield* makeQueries({ failover: Failover.make(endpoints), requestTimeout: 5000 })
      const asked = yield* Effect.forkChild(Effect.flip(ask(["app/Counter", "Total", 1], {})), {
        startImmediately: true
      })
      yield* TestClock.adjust(4900)
      assert.isUndefined(asked.pollUnsafe())
      yield* TestClock.adjust(200)
      assert.instanceOf(yield* Fiber.join(asked), Unknown)
    }))

  it.effect("fail if the client ends", () =>
    Effect.gen(function*() {
      const scope = yield* Scope.make()
      const { ask } = yield* Scope.provide(start(256), scope)
      const asked = yield* Effect.forkChild(Effect.flip(ask(1)), { startImmediately: true })
      yield* TestClock.adjust(5)
      yield* Scope.close(scope, Exit.void)
      yield* TestClock.adjust(5)
      assert.deepStrictEqual(asked.pollUnsafe(), Exit.succeed(new Unknown({ position: undefined })))
      const later = yield* Effect.forkChild(Effect.flip(ask(2)), { startImmediately: true })
      assert.deepStrictEqual(later.pollUnsafe(), Exit.succeed(new Unknown({ position: undefined })))
    }))

  it.effect("do not share a request if they want different answers", () =>
    Effect.gen(function*() {
      const { ask, requests, sizes } = yield* start(256)
      const options = [{}, { consistency: "stale" }, { consistency: "stale", maxAge: 5 }, {}] as const
      assert.deepStrictEqual(yield* together(4, (each) => ask(each, options[each])), numbers(4))
      assert.deepStrictEqual(requests.map(({ consistency, maxAge }) => [consistency, maxAge]), [
        [undefined, undefined],
        ["stale", undefined],
        ["stale", 5]
      ])
      assert.deepStrictEqual(sizes(), [2, 1, 1])
      // It says which words it understands. From now on no answer may be older than what it has seen.
      yield* together(1, (each) => ask(each))
      assert.deepInclude(requests[0], { seen: 1, speaks: 2 })
    }))

  it.effect("have at most 256 requests under way, however different the answers are that they want", () =>
    Effect.gen(function*() {
      const { ask, underWay } = yield* start(256)
      assert.deepStrictEqual(yield* together(300, (maxAge) => ask(maxAge, { maxAge })), numbers(300))
      assert.deepStrictEqual(underWay, { now: 0, most: 256 })
    }))

  it.effect("are asked no more once nobody waits for the answer", () =>
    Effect.gen(function*() {
      const { ask, sizes } = yield* start(0)
      const asked = yield* Effect.forkChild(ask(1), { startImmediately: true })
      yield* TestClock.adjust(5)
      yield* Fiber.interrupt(asked)
      sizes()
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(sizes(), [])
    }))

  it.effect("are asked again together if the member has answered some of them", () =>
    Effect.gen(function*() {
      const { ask, sizes } = yield* start(4)
      assert.deepStrictEqual(yield* together(10, (each) => ask(each)), numbers(10))
      assert.deepStrictEqual(sizes(), [10, 6, 2])
    }))

  it.effect("are asked one by one if the member answers one at a time, as earlier releases do", () =>
    Effect.gen(function*() {
      const { ask, sizes } = yield* start(1)
      assert.deepStrictEqual(yield* together(5, (each) => ask(each)), numbers(5))
      assert.deepStrictEqual(sizes(), [5, 1, 1, 1, 1])
    }))
})

class Doubler extends Replicated.Service<Doubler>()("app/Doubler", {
  state: Schema.Int,
  commands: {},
  queries: {
    Twice: Replicated.query({ payload: { of: Schema.Int }, success: Schema.Union([Schema.Int, Schema.String]) })
  }
}) {}

/** A member whose state machine answers when the test says so. */
const member = Effect.fnUntraced(function*(requests: ReadonlyArray<number>) {
  const questions: Array<ReadRequest> = []
  const described = Registry.find(Doubler)
  const options: QueryHandler.Options = {
    deadlines: yield* Deadlines.make,
    reads: {
      submit: (question) => void questions.push(question),
      cancel: (question) => void (question.answer = undefined)
    },
    applied: () => 1,
    services: new Map([[described.id, { described, ...Operations.of(described) }]])
  }
  const [see, ...more] = requests.map((of) => ["app/Doubler", "Twice", { of }] as const)
  const request = see === undefined ? assert.fail() : { see, more, seen: 1, wait: 1000, speaks: 2 }
  const answer = yield* Effect.forkChild(QueryHandler.handle(options, request, 1000), { startImmediately: true })
  return { answer: Fiber.join(answer), questions }
})

describe("a member that is asked several queries in one request", () => {
  it.effect("answers once it has answered all", () =>
    Effect.gen(function*() {
      const { answer, questions } = yield* member([1, 2, 3])
      questions.forEach((question, place) => question.answer?.(Exit.succeed(place)))
      assert.deepStrictEqual(yield* answer, { outcomes: [{ ok: 0 }, { ok: 1 }, { ok: 2 }] })
    }))

  it.effect("answers the first ones if the others take long, and gives the others up", () =>
    Effect.gen(function*() {
      const { answer, questions } = yield* member([1, 2, 3, 4])
      questions[0]?.answer?.(Exit.succeed(0))
      yield* TestClock.adjust(100)
      questions[1]?.answer?.(Exit.succeed(1))
      assert.deepStrictEqual(yield* answer, { outcomes: [{ ok: 0 }, { ok: 1 }] })
      assert.deepStrictEqual(questions.map((question) => question.answer), [undefined, undefined, undefined, undefined])
    }))

  it.effect("gives the others up once an answer fills the response", () =>
    Effect.gen(function*() {
      const { answer, questions } = yield* member([1, 2])
      questions[0]?.answer?.(Exit.succeed("x".repeat(2 ** 21)))
      assert.isUndefined(questions[1]?.answer)
      assert.lengthOf((yield* answer).outcomes ?? [], 1)
    }))

  it.effect("answers the others if one of them makes no sense", () =>
    Effect.gen(function*() {
      const { answer, questions } = yield* member([1, 0.5])
      questions[0]?.answer?.(Exit.succeed(0))
      const { outcomes = [] } = yield* answer
      assert.deepStrictEqual(outcomes.map((outcome) => Object.keys(outcome)), [["ok"], ["died"]])
    }))

  it.effect("gives no answer to the wrong query if the first one takes longest", () =>
    Effect.gen(function*() {
      const { answer, questions } = yield* member([1, 2])
      questions[1]?.answer?.(Exit.succeed(7))
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(yield* answer, { outcomes: [{ open: true }] })
    }))

  it.effect("answers the others if an answer does not fit its schema", () =>
    Effect.gen(function*() {
      const { answer, questions } = yield* member([1, 2])
      for (const [place, value] of [0.5, 7].entries()) questions[place]?.answer?.(Exit.succeed(value))
      const { outcomes: [first, second] = [] } = yield* answer
      assert.isTrue(first !== undefined && "died" in first)
      assert.deepStrictEqual(second, { ok: 7 })
    }))

  it.effect("says why it cannot answer, so that the client asks another member", () =>
    Effect.gen(function*() {
      for (
        const [exit, response] of [
          [Exit.fail(new NotLeader({ leader: undefined })), { not: "leader" }],
          [Exit.fail(new Busy({ retryAfter: 12.5 })), { not: "now", pause: 13 }],
          [Exit.fail(new Unknown({ position: undefined })), { not: "now" }],
          [Exit.die(new Error("it threw")), { outcomes: [{ died: "it threw" }, { died: "it threw" }] }]
        ] as const
      ) {
        const { answer, questions } = yield* member([1, 2])
        for (const question of questions) question.answer?.(exit)
        assert.deepStrictEqual(yield* answer, response)
      }
    }))

  it.effect("says that it has no answer yet", () =>
    Effect.gen(function*() {
      const { answer } = yield* member([1, 2])
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(yield* answer, { outcomes: [{ open: true }] })
    }))
})
