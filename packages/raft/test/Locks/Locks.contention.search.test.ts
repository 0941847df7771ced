import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Layer, Random } from "effect"
import { Locks, type Raft } from "effect-raft"
import { ifComplete } from "../../../../test/fixtures/completeRun.ts"
import * as Seeds from "../../../../test/fixtures/Seeds.ts"
import * as WithoutNormalization from "../../../../test/fixtures/WithoutNormalization.ts"

const nodeOf = (normalizes: boolean) => (options: Raft.Options) =>
  normalizes ? Locks.layer(options) : Layer.provide(Locks.layer(options), WithoutNormalization.layer)

it.effect.each<{ normalizes: boolean; maxWait?: number }>([{ normalizes: true }, ...ifComplete({ normalizes: false }), {
  normalizes: false,
  maxWait: 30
}])(
  "overlapping try-locks keep a lock in use, and do not starve a waiter (%j)",
  ({ maxWait, normalizes }) =>
    TestCluster.scenario(
      nodeOf(normalizes),
      Effect.fnUntraced(function*(cluster) {
        yield* cluster.leader.run(Effect.sleep(1000))
        yield* cluster.network.change({ delay: [20, 30] })
        let holders = 0
        const times = [yield* Clock.currentTimeMillis]
        const work = Effect.acquireUseRelease(
          Effect.sync(() => assert.strictEqual(++holders, 1)),
          () => Effect.map(Effect.delay(Clock.currentTimeMillis, 50), (now) => times.push(now)),
          () => Effect.sync(() => holders--)
        )
        const poll = Effect.flatMap(Random.nextIntBetween(1, 200), Effect.sleep).pipe(
          Effect.andThen(Locks.withLockIfAvailable(work, "x", { maxWait })),
          Effect.forever,
          Effect.timeoutOption("10 seconds")
        )
        const callers = Array.from({ length: 30 }, (_, index) => cluster.node(`n${index % 3 + 1}`).run(poll))
        const waiter = Effect.delay(Effect.timeout(Locks.withLock(work, "x"), "3 seconds"), "5 seconds")
        yield* Effect.all([...callers, cluster.node("n2").run(waiter)], { concurrency: "unbounded" })
        times.push(yield* Clock.currentTimeMillis)
        // A handover takes a few round trips. A retransmission or the expiry of a waiter would take over two seconds.
        assert.isBelow(Math.max(...times.map((time, at) => time - (times[at - 1] ?? time))), 1000)
        assert.isAbove(times.length - 2, 20)
      }),
      { seed: Seeds.first }
    )
)

it.effect("a try-lock whose first response is late still gets a free lock, even without normalization", () =>
  TestCluster.scenario(
    nodeOf(false),
    (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        yield* Locks.withLock(Effect.void, "x")
        yield* cluster.network.change({ delay: [120, 120] })
        assert.strictEqual((yield* Locks.withLockIfAvailable(Effect.void, "x", { maxWait: 200 }))._tag, "Some")
      }))
  ))

it.effect.each([true, false])(
  "a try-lock does not overtake a slow waiter (normalization: %s)",
  (normalizes) =>
    TestCluster.scenario(
      nodeOf(normalizes),
      (cluster) =>
        cluster.leader.run(Effect.gen(function*() {
          const request = (yield* Locks.Locks).Acquire({ name: "x", millis: 10_000, at: 0, ticket: "slow" })
          assert.strictEqual(yield* Locks.withLock(request, "x"), 0)
          assert.strictEqual((yield* Locks.withLockIfAvailable(Effect.void, "x"))._tag, "None")
          assert.isAbove(yield* request, 0)
        }))
    )
)

it.effect("an interrupted try-lock has released the lock when it returns, even without normalization", () =>
  TestCluster.scenario(
    nodeOf(false),
    (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        const locks = yield* Locks.Locks
        yield* cluster.network.change({ delay: [20, 20] })
        for (let millis = 5; millis < 300; millis += 10) {
          const name = `lock ${millis}`
          const token = yield* locks.Acquire({ name, millis: 10_000, at: 0 })
          yield* Effect.all([
            Effect.timeoutOption(Locks.withLockIfAvailable(Effect.void, name), millis),
            Effect.delay(locks.Release({ name, token }), 10)
          ], { concurrency: 2 })
          assert.isUndefined(yield* locks.Token({ name }, { consistency: "stale" }), name)
        }
      }))
  ))
