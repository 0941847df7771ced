import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Schedule, Schema } from "effect"
import { TestClock } from "effect/testing"
import { capacity } from "../../../../src/internal/schema/defaults/failedRuns.ts"
import * as PayloadDefaults from "../../../../src/internal/schema/defaults/payloadDefaults.ts"
import { Busy, NotLeader, Unknown } from "../../../../src/RaftError.ts"

type Call = Effect.Effect<unknown, unknown>

const Caller = Context.Reference("test/Caller", { defaultValue: () => 0 })
const rejected = Effect.delay(Effect.failSync(() => ({ _tag: "Exists" })), 5)

/** One effect whose IDs count from 0. The first two runs of each caller end with `failure`. */
const makeCall = (failure: Call) => {
  let next = 0
  const sent: Array<Array<number>> = []
  const schema = Schema.Struct({ id: Schema.Int.pipe(Schema.withConstructorDefault(Effect.sync(() => next++))) })
  const decode = Schema.decodeUnknownSync(schema)
  const send = (payload: unknown) =>
    Caller.use((caller) => (sent[caller] ??= []).push(decode(payload).id) <= 2 ? failure : Effect.void)
  return { call: PayloadDefaults.forCommand("Add", schema, send)({}), sent }
}

const start = (caller: number, call: Call) =>
  Effect.forkChild(Effect.provideService(call, Caller, caller), { startImmediately: true })

const timed = (call: Call): Call => Effect.timeout(call, 10)
const retried = (call: Call, pause = 1): Call => Effect.retry(call, Schedule.spaced(pause))
const once = (call: Call): Call => Effect.retry(call, { times: 1 })
const onSecondAttempt = (call: Call): Call =>
  once(Schedule.CurrentMetadata.use(({ attempt }) => attempt === 0 ? Effect.fail("early") : call))
const beside = (call: Call, other: Call): Call => Effect.all([call, other], { concurrency: 2 })
const looped = (call: Call, pause: number): Call => Effect.eventually(Effect.tapError(call, () => Effect.sleep(pause)))

describe.each<[string, Call, (call: Call, pause: number) => Call]>([
  ["a rejection", rejected, retried],
  ["a rejection, in a loop", rejected, looped],
  ["a rejection within a timeout", rejected, (call, pause) => retried(timed(call), pause)],
  ["a mapped rejection within a timeout", rejected, (call) => retried(Effect.mapError(timed(call), String))],
  ["a timeout", Effect.never, (call, pause) => retried(timed(Effect.withSpan(call, "call")), pause)],
  ["a timeout, in a loop", Effect.never, (call, pause) => looped(timed(call), pause)],
  ["a timeout of a delayed call", Effect.never, (call, pause) => retried(timed(Effect.delay(call, 1)), pause)],
  ["a timeout with a slow finalizer", Effect.never, (call) => retried(timed(Effect.ensuring(call, Effect.sleep(1))))],
  ["a timeout of concurrent calls", Effect.never, (call, pause) => retried(timed(beside(call, Effect.void)), pause)],
  ["an outer timeout", Effect.never, (call, pause) => retried(timed(Effect.timeout(call, 20)), pause)],
  ["an inner timeout", Effect.never, (call) => retried(Effect.timeout(timed(call), 20))],
  ["a timeout around another retry", Effect.never, (call, pause) => retried(timed(once(call)), pause)],
  ["a timeout within another retry", Effect.never, (call, pause) => retried(once(timed(call)), pause)]
])("a retry after %s", (_, failure, retry) => {
  it.effect("resends the ID of its own caller", () =>
    Effect.gen(function*() {
      const { call, sent } = makeCall(failure)
      const disconnected = yield* start(0, retry(call, 1))
      yield* start(1, retry(call, 30))
      yield* start(2, retry(call, 20))
      yield* TestClock.adjust(2)
      yield* Effect.forkChild(Fiber.interrupt(disconnected))
      yield* TestClock.adjust(12)
      yield* start(3, retry(call, 1))
      yield* TestClock.adjust(200)
      assert.deepStrictEqual(sent, [[0], [1, 1, 1], [2, 2, 2], [3, 3, 3]])
    }))

  it.effect("gets a new ID once it has succeeded", () =>
    Effect.gen(function*() {
      const { call, sent } = makeCall(failure)
      yield* start(0, Effect.replicateEffect(retry(call, 1), 3))
      yield* TestClock.adjust(200)
      assert.deepStrictEqual(sent, [[0, 0, 0, 1, 2]])
    }))
})

it.effect("a cancelled request leaves its ID neither to the fiber that cancelled it nor to another retry", () =>
  Effect.gen(function*() {
    const { call, sent } = makeCall(Effect.never)
    yield* Fiber.interrupt(yield* start(0, call))
    yield* Fiber.interrupt(yield* start(0, retried(timed(call))))
    yield* timed(call)
    yield* onSecondAttempt(call)
    assert.deepStrictEqual(sent, [[0, 1, 2, 3]])
  }))

it.effect("requests do not share IDs because their server runs within a schedule", () =>
  Effect.gen(function*() {
    const { call, sent } = makeCall(Effect.never)
    const request = Effect.flatMap(start(0, timed(call)), Fiber.interrupt)
    yield* onSecondAttempt(Effect.replicateEffect(request, 4))
    assert.deepStrictEqual(sent, [[0, 1, 2, 3]])
  }))

it.effect("a retry resends an ID after the failure of a concurrent effect", () =>
  Effect.gen(function*() {
    const { call, sent } = makeCall(Effect.never)
    yield* start(0, once(beside(call, rejected)))
    yield* TestClock.adjust(20)
    assert.deepStrictEqual(sent, [[0, 0]])
  }))

it.effect("a retry does not take the ID of a request that has failed in another scope", () =>
  Effect.gen(function*() {
    const { call, sent } = makeCall(Effect.fail("Exists"))
    for (const route of [Effect.retry(timed(call), { times: 0 }), onSecondAttempt(timed(call))]) {
      yield* Fiber.await(yield* start(0, Effect.scoped(route)))
    }
    assert.deepStrictEqual(sent, [[0, 1]])
  }))

it.effect("an effect drops its oldest failed run when it is full", () =>
  Effect.gen(function*() {
    const { call, sent } = makeCall(Effect.fail("Unknown"))
    yield* Effect.all([start(0, retried(call, 3)), start(1, retried(call, 2))])
    for (let caller = 2; caller <= capacity; caller++) yield* start(caller, Effect.catch(call, () => Effect.never))
    yield* TestClock.adjust(3)
    assert.deepStrictEqual(sent.slice(0, 2), [[0, capacity + 1], [1, 1]])
  }))

const unknown = new Unknown({ position: undefined })

/** The first run fails with `Unknown`, and the second with `next`. */
const unknownThen = (next: unknown) => {
  const errors = [unknown, next]
  return makeCall(Effect.suspend(() => Effect.fail(errors.shift())))
}

const inOwnFiber = (call: Call): Call => Effect.flatMap(Effect.forkChild(call), Fiber.join)

describe.each([unknown, new NotLeader({ leader: undefined }), new Busy({ retryAfter: 1 })])(
  "after Unknown and then $_tag, an attempt in a new fiber resends the ID",
  (next) => {
    it.effect.each<[string, (call: Call) => Call]>([
      ["in a loop around a timeout", (call) => looped(timed(call), 1)],
      ["in a loop around a fork", (call) => looped(inOwnFiber(call), 1)],
      ["within two schedules", (call) => retried(Effect.retry(timed(call), { times: 0 }))],
      ["if the schedule skips a step, as when a lock is busy", (call) => {
        let attempts = 0
        return retried(Effect.suspend(() => attempts++ % 2 === 0 ? timed(call) : Effect.fail("no lock")))
      }]
    ])("%s", ([, retry]) =>
      Effect.gen(function*() {
        const { call, sent } = unknownThen(next)
        yield* start(0, retry(call))
        yield* TestClock.adjust(200)
        assert.deepStrictEqual(sent, [[0, 0, 0]])
      }))

    it("in another runPromise", async () => {
      const { call, sent } = unknownThen(next)
      for (let run = 0; run < 4; run++) await Effect.runPromiseExit(call)
      assert.deepStrictEqual(sent, [[0, 0, 0, 1]])
    })
  }
)

it("an ID that a handler has rejected is not left to another runPromise", async () => {
  const { call, sent } = unknownThen("Exists")
  for (let run = 0; run < 3; run++) await Effect.runPromiseExit(call)
  assert.deepStrictEqual(sent, [[0, 0, 1]])
})

it.effect("an effect that serves several requests leaves no ID to the next one after Unknown", () =>
  Effect.gen(function*() {
    const { call, sent } = makeCall(Caller.use((caller) => caller === 0 ? Effect.void : Effect.fail(unknown)))
    for (const caller of [0, 1, 2]) yield* Fiber.await(yield* start(caller, call))
    assert.deepStrictEqual(sent, [[0], [1], [2]])
  }))
