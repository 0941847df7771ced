import { RunningClock } from "@effect-raft/testing"
import * as RateLimiterStoreTest from "@effect-raft/testing/RateLimiterStoreTest"
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import { assert, describe, it } from "@effect/vitest"
import { Context, Duration, Effect, Layer, Random } from "effect"
import { Raft } from "effect-raft"
import { RateLimiter } from "effect/persistence"
import * as OneFault from "../../../../raft/test/fixtures/OneFault.ts"
import { Limits } from "../../../src/internal/rateLimiter/limitsService.ts"
import * as RateLimits from "../../../src/internal/rateLimiter/rateLimiterStore.ts"
import * as TestStores from "../../TestStores.ts"

RateLimiterStoreTest.suite("Stores", TestStores.singleNode)
RateLimiterStoreTest.suite("Effect's in-memory store", RateLimiter.layerStoreMemory)

type Store = RateLimiter.RateLimiterStore["Service"]

const tokens = { key: "a", tokens: 1 }

StateMachineTest.suite("Limits", {
  machine: Limits.layer.machine,
  commands: [
    Limits.encodeCommand("TakeOfWindow", { ...tokens, refill: 1000, limit: 2 }),
    Limits.encodeCommand("TakeOfBucket", { ...tokens, refill: 1000, limit: 2, allowOverflow: false }),
    Limits.encodeCommand("Refused", { ...tokens, epoch: 0, retryAfter: 1000 }),
    Limits.encodeCommand("TakeAdaptively", { ...tokens, fallbackWindow: 1000 })
  ],
  queries: [{ tag: "Size", payload: {} }]
})

describe("a long random sequence of rate limit operations", () => {
  const oneOf = <A>(...choices: ReadonlyArray<A>) =>
    Effect.map(Random.nextIntBetween(0, choices.length - 1), (index) => choices[index] ?? assert.fail())
  const limit = 4

  /** Consumes tokens from a store, or sends it server feedback. Returns all numbers in the result. */
  const use = Effect.fnUntraced(function*(epochs: Map<string, number>) {
    const request = { key: yield* oneOf("a", "b"), tokens: yield* oneOf(0, 0.5, 1, 2, 3) }
    const refillRate = Duration.millis(yield* oneOf(700, 1300))
    const [kind, allowOverflow] = [
      yield* oneOf("window", "line", "bucket", "take", "take", "refuse"),
      yield* oneOf(true, false)
    ]
    const retryAfter = Duration.millis(yield* oneOf(0, 900, 2300, 4_000_000))
    return (store: RateLimiter.RateLimiterStore["Service"]) => {
      if (kind === "window") return store.fixedWindow({ ...request, refillRate, limit })
      if (kind === "line") return store.fixedWindow({ ...request, key: "c", refillRate, limit: undefined })
      if (kind === "bucket") return store.tokenBucket({ ...request, refillRate, limit, allowOverflow })
      if (kind === "refuse") {
        const epoch = epochs.get(request.key) ?? 0
        return Effect.as(store.adaptiveFeedback({ ...request, epoch, status: 429, retryAfter }), [])
      }
      const taken = store.adaptiveConsume({ ...request, fallbackLimit: 9, fallbackWindow: Duration.seconds(5) })
      return Effect.map(taken, ({ delay, epoch, phase }) => {
        epochs.set(request.key, epoch)
        return [Duration.toMillis(delay), epoch, ["inactive", "cooldown", "learning", "learned"].indexOf(phase)]
      })
    }
  })

  it.effect("gives the same results as Effect's in-memory store", () =>
    Effect.gen(function*() {
      const own = yield* RateLimiter.RateLimiterStore
      const other = yield* Effect.provide(RateLimiter.RateLimiterStore, RateLimiter.layerStoreMemory)
      const epochs = new Map<string, number>()
      for (let step = 0; step < 600; step++) {
        const consume = yield* use(epochs)
        const [expected, found] = [yield* consume(other), yield* consume(own)]
        for (const [index, value] of expected.entries()) {
          assert.closeTo(
            found[index] ?? NaN,
            value,
            value > 10 ? 20 : 0.01,
            `${step}: found ${found}, expected ${expected}`
          )
        }
        // An occasional long idle period expires some entries but not others.
        yield* Effect.sleep(step % 40 === 0 ? 20_000 : yield* oneOf(0, 0, 130, 570, 3100))
      }
    }).pipe(Random.withSeed("limits"), Effect.provide([TestStores.singleNode, RunningClock.layer])))
})

describe("callers of one limit", () => {
  it.effect("are served in order, with one log entry each, however many are concurrent", () =>
    Effect.gen(function*() {
      const context = yield* TestStores.singleNodeWithServices
      const { status } = Context.get(context, Raft.Raft)
      const limiter = yield* Effect.provide(RateLimiter.make, Layer.succeedContext(context))
      const before = (yield* status).commit
      const consume = limiter.consume({ key: "a", limit: 10, window: "1 second", onExceeded: "delay" })
      const found = yield* Effect.all(Array.from({ length: 200 }, () => consume), { concurrency: "unbounded" })
      const seconds = found.map(({ delay }) => Math.ceil(Duration.toSeconds(delay)))
      assert.deepStrictEqual(seconds, Array.from({ length: 200 }, (_, index) => Math.floor(index / 10)))
      assert.isAtMost((yield* status).commit - before, 202)
    }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

  const ways = Object.keys(OneFault.ways) as ReadonlyArray<OneFault.Way>
  it.effect.each(ways)(
    "receive an error for a request that %s, and it is applied at most once",
    (way) =>
      Effect.gen(function*() {
        const context = yield* TestStores.singleNodeWithServices
        const refill = { key: "a", limit: 3, refillRate: Duration.minutes(1) }
        const requests = {
          TakeOfWindow: ({ fixedWindow }: Store) => fixedWindow({ ...refill, tokens: 1 }),
          TakeOfBucket: ({ tokenBucket }: Store) => tokenBucket({ ...refill, tokens: 1, allowOverflow: false }),
          TakeAdaptively: ({ adaptiveConsume }: Store) =>
            adaptiveConsume({ key: "a", tokens: 1, fallbackLimit: 3, fallbackWindow: Duration.minutes(1) }),
          Refused: ({ adaptiveFeedback }: Store) =>
            adaptiveFeedback({ key: "a", epoch: 0, tokens: 1, status: 429, retryAfter: Duration.minutes(1) })
        }
        for (const tag of ["TakeOfWindow", "TakeOfBucket", "TakeAdaptively", "Refused"] as const) {
          const [faulty, fault] = OneFault.make(Context.get(context, Limits), tag, way)
          const store = yield* Effect.provide(
            RateLimiter.RateLimiterStore,
            Layer.provide(RateLimits.layer, Layer.succeed(Limits, faulty))
          )
          const error = yield* Effect.flip<unknown, RateLimiter.RateLimiterError, never>(requests[tag](store))
          assert.strictEqual(error.reason._tag, "RateLimitStoreError")
          assert.isTrue(fault.hasHappened)
          yield* requests[tag](store)
        }
        const store = Context.get(context, RateLimiter.RateLimiterStore)
        const counted = way === "loses its response" ? 3 : 2
        assert.strictEqual((yield* requests.TakeOfWindow(store))[0], counted)
        assert.strictEqual((yield* requests.TakeOfBucket(store))[0], 3 - counted)
      }).pipe(Effect.scoped, Effect.provide(RunningClock.layer))
  )
})
