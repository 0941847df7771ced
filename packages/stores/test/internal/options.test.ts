/** Infinite and invalid option values. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Exit, Layer, Option, Schedule, Schema } from "effect"
import { PersistedQueue, RateLimiter } from "effect/persistence"
import { Workflow } from "effect/workflow"
import * as Stores from "../../src/index.ts"
import { Mailboxes } from "../../src/internal/cluster/service/mailboxesService.ts"
import * as TestRunner from "../TestRunner.ts"
import * as TestStores from "../TestStores.ts"

const Greeting = Workflow.make("Greeting", {
  payload: { name: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ name }) => name
})

describe("a workflow", () => {
  it.effect("can be retained forever, with no request limit", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* Greeting.execute({ name: "Ada" }), "Hello, Ada")
      yield* Effect.sleep("10 seconds")
      assert.isAbove(yield* Effect.flatMap(Mailboxes, (mailboxes) => mailboxes.Size()), 0)
    }).pipe(
      Effect.provide(
        Layer.provideMerge(
          Greeting.toLayer(({ name }) => Effect.succeed(`Hello, ${name}`)),
          TestRunner.layer({ workflowRetention: Duration.infinity, maxRequests: Number.POSITIVE_INFINITY })
        )
      )
    ))
})

it.effect("a queue element can be delayed forever, and finished IDs can be retained forever", () =>
  Effect.gen(function*() {
    const store = yield* PersistedQueue.PersistedQueueStore
    const queue = yield* PersistedQueue.make({
      name: "numbers",
      schema: Schema.Number,
      maxAttempts: Number.POSITIVE_INFINITY,
      retrySchedule: Schedule.spaced(Duration.infinity)
    })
    yield* queue.offer(1)
    yield* Effect.flip(queue.take(() => Effect.fail("no")))
    yield* queue.offer(2, { id: "done" })
    yield* queue.take(Effect.succeed)
    yield* Effect.sleep("2 minutes")

    yield* store.cleanup({ timeToLive: Duration.infinity, failedTimeToLive: Duration.infinity })

    yield* queue.offer(3, { id: "done" })
    assert.isTrue(Option.isNone(yield* Effect.timeoutOption(queue.take(Effect.succeed), "4 seconds")))
  }).pipe(Effect.provide([Layer.provideMerge(PersistedQueue.layer, TestStores.singleNode), RunningClock.layer])))

for (const algorithm of ["fixed-window", "token-bucket"] as const) {
  it.effect(`a rate limit can have an infinite window, or allow everything: ${algorithm}`, () =>
    Effect.gen(function*() {
      const limiter = yield* RateLimiter.make
      const consume = (limit: number, window: Duration.Input) =>
        Effect.exit(limiter.consume({ key: `${limit}`, algorithm, limit, window }))

      const first = yield* consume(1, Duration.infinity)
      yield* Effect.sleep("10 seconds")
      const second = yield* consume(1, Duration.infinity)
      const others = yield* Effect.replicateEffect(consume(Number.POSITIVE_INFINITY, "1 second"), 3)

      assert.isTrue([first, ...others].every(Exit.isSuccess))
      assert.include(String(second), "Rate limit exceeded")
    }).pipe(Effect.provide([TestStores.singleNode, RunningClock.layer])))
}

describe("an option", () => {
  it("may be a negative retention", () => {
    for (const workflowRetention of [-1, "-1 day", Duration.negativeInfinity] as const) {
      assert.doesNotThrow(() => Stores.layerStores({ workflowRetention }))
    }
  })

  for (
    const [message, options] of [
      ["lockExpiration is 5000 ms, and must be at least 6000 ms", { lockExpiration: "5 seconds" }],
      ["lockExpiration is Infinity ms, and must be finite", { lockExpiration: Duration.infinity }],
      ["lease is Infinity ms, and must be finite", { lease: Duration.infinity }],
      ["lease is NaN ms, and must be at least 1 ms", { lease: Number("90s") }],
      ["workflowRetention is NaN ms, and must be at least 0 ms", { workflowRetention: Number("30d") }],
      ["maxRequests is NaN, and must be 0 or more", { maxRequests: Number("many") }],
      ["maxRequests is -1, and must be 0 or more", { maxRequests: -1 }]
    ] as const
  ) {
    it(`is rejected: ${message}`, () => {
      assert.throws(() => Stores.layerStores(options), message)
    })
  }
})
