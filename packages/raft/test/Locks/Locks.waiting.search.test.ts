/** Tests the try-lock, the limit on waiting, late grants and dead waiters. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber, Option } from "effect"
import * as Locks from "effect-raft/Locks"
import { Busy, Fatal } from "effect-raft/RaftError"

const config = { electionTimeout: 500, heartbeatInterval: 75 }

const onLeader = <E>(program: Effect.Effect<void, E, Locks.Locks>) =>
  TestCluster.scenario(Locks.layer, (cluster) => cluster.leader.run(program), { config })

/** Returns an effect's result, and its duration in milliseconds. */
const timed = Effect.fnUntraced(function*<A, E, R>(effect: Effect.Effect<A, E, R>) {
  const start = yield* Clock.currentTimeMillis
  const result = yield* effect
  return [result, (yield* Clock.currentTimeMillis) - start] as const
})

const hold = (millis: number) =>
  Effect.tap(Effect.forkChild(Locks.withLock(Effect.sleep(millis), "a")), Effect.sleep(100))

/** A lock with an abandoned grant or waiter would take seconds. */
const assertIsFree = Effect.map(timed(Locks.withLock(Effect.void, "a")), ([, millis]) => assert.isBelow(millis, 100))

const mustNotRun = Effect.die("the work started without the lock")

describe("withLockIfAvailable", () => {
  it.effect("runs the work if the lock is free, in each call style", () =>
    onLeader(Effect.gen(function*() {
      assert.deepStrictEqual(yield* Effect.succeed(1).pipe(Locks.withLockIfAvailable("a")), Option.some(1))
      assert.deepStrictEqual(yield* Locks.withLockIfAvailable(Effect.succeed(2), "a"), Option.some(2))
      assert.deepStrictEqual(
        yield* Locks.withLockIfAvailable("a", (token) => Effect.succeed(token > 0)),
        Option.some(true)
      )
      yield* assertIsFree
    })))

  it.effect.each([0, 1000, -1000, Number.NaN])(
    "with maxWait %d, gives up on a held lock and leaves the queue",
    (maxWait) =>
      onLeader(Effect.gen(function*() {
        const holder = yield* hold(3000)
        const [result, millis] = yield* timed(mustNotRun.pipe(Locks.withLockIfAvailable("a", { maxWait })))
        assert.isTrue(Option.isNone(result))
        assert.closeTo(millis, (maxWait > 0 ? maxWait : 0) + 50, 50)
        yield* Fiber.join(holder)
        yield* assertIsFree
      }))
  )

  it.effect.each([30_000, 12_000])(
    "waits for maxWait on a node that is partitioned for %i ms",
    (outage) =>
      TestCluster.scenario(Locks.layer, (cluster) =>
        Effect.gen(function*() {
          yield* Effect.delay(cluster.node("n3").isolate, 2000)
          yield* Effect.forkChild(Effect.delay(cluster.heal, outage))
          const attempt = Locks.withLockIfAvailable(Effect.void, "a", { maxWait: 20_000 })
          const [result, millis] = yield* timed(cluster.node("n3").run(attempt))
          assert.strictEqual(Option.isSome(result), outage < 20_000)
          assert.closeTo(millis, Math.min(outage, 20_000) + 1000, 1000)
        }), { config })
  )

  it.effect.each([[0, 40], [200, 40], [0, 600], [3000, 600]] as const)(
    "with maxWait %i and latency %i, callers that give up do not keep each other from a free lock",
    ([maxWait, latency]) =>
      onLeader(Effect.gen(function*() {
        const locks = yield* Locks.Locks
        // Callers arrive faster than requests complete, so one of them is always about to leave.
        const distant: typeof locks = {
          ...locks,
          Acquire: (request) => Effect.tap(locks.Acquire(request), Effect.sleep(latency)),
          Release: (request) => Effect.tap(locks.Release(request), Effect.sleep(latency))
        }
        yield* hold(12.5 * latency)
        let holders = 0
        const work = Effect.gen(function*() {
          assert.strictEqual(++holders, 1)
          yield* Effect.sleep(10)
          holders--
        })
        const attempt = Effect.provideService(Locks.withLockIfAvailable(work, "a", { maxWait }), Locks.Locks, distant)
        const attempts = Array.from({ length: 100 }, (_, i) => Effect.delay(attempt, 0.375 * latency * i))
        const results = yield* Effect.all(attempts, { concurrency: "unbounded" })
        assert.isAbove(results.filter(Option.isSome).length, 5)
        yield* assertIsFree
      }))
  )

  it.effect("works while a member does not support the last attempt", () =>
    onLeader(Effect.gen(function*() {
      const locks = yield* Locks.Locks
      const unsupported = Effect.fail(new Busy({ kind: "Unsupported", retryAfter: 1000 }))
      const attempt = Effect.provideService(Locks.withLockIfAvailable(Effect.void, "a"), Locks.Locks, {
        ...locks,
        Acquire: (request) => "isLast" in request ? unsupported : locks.Acquire(request)
      })
      const holder = yield* hold(500)
      assert.isTrue(Option.isNone(yield* attempt))
      yield* Fiber.join(holder)
      assert.isTrue(Option.isSome(yield* attempt))
    })))

  it.effect("limits the wait, and not the work", () =>
    onLeader(Effect.gen(function*() {
      yield* hold(500)
      const work = Effect.as(Effect.sleep("30 seconds"), "done")
      assert.deepStrictEqual(yield* Locks.withLockIfAvailable(work, "a", { maxWait: "1 second" }), Option.some("done"))
    })))

  it.effect.each([0, 200])(
    "with maxWait %i, fails if the node stops during the last attempt",
    (maxWait) =>
      onLeader(Effect.gen(function*() {
        const locks = yield* Locks.Locks
        const fatal = new Fatal({ reason: "Stopped", cause: undefined })
        const stopping: typeof locks = {
          ...locks,
          Acquire: (request) => request.isLast === true ? Effect.fail(fatal) : locks.Acquire(request)
        }
        yield* hold(5000)
        const attempt = Locks.withLockIfAvailable(mustNotRun, "a", { maxWait })
        assert.strictEqual(yield* Effect.flip(Effect.provideService(attempt, Locks.Locks, stopping)), fatal)
      }))
  )

  it.effect("releases a lock whose grant is in flight when the wait ends", () =>
    onLeader(Effect.gen(function*() {
      const locks = yield* Locks.Locks
      const slow: typeof locks = {
        ...locks,
        Acquire: (request) => Effect.tap(locks.Acquire(request), Effect.sleep(600))
      }
      const attempt = Locks.withLockIfAvailable(mustNotRun, "a", { maxWait: 200 })
      assert.isTrue(Option.isNone(yield* Effect.provideService(attempt, Locks.Locks, slow)))
      yield* assertIsFree
    })))
})

describe("a grant that arrives late", () => {
  const withLateGrant = <A>(delay: number, work: Effect.Effect<A>) =>
    Effect.flatMap(Locks.Locks, (locks) =>
      Locks.withLock(work, "a", { lease: "3 seconds" }).pipe(
        Effect.provideService(Locks.Locks, {
          ...locks,
          Acquire: (request) => Effect.tap(locks.Acquire(request), Effect.sleep(delay))
        }),
        Effect.exit
      ))

  it.effect("does not start the work if another caller has the lock by then", () =>
    onLeader(Effect.gen(function*() {
      const late = yield* Effect.forkChild(withLateGrant(5000, mustNotRun))
      yield* Effect.delay(hold(10_000), 100)
      assert.deepStrictEqual(yield* Fiber.join(late), Exit.fail(new Locks.Lost({ lock: "a" })))
    })))

  it.effect("starts the work if the lease can still be renewed", () =>
    onLeader(Effect.map(withLateGrant(2600, Effect.sleep(5000)), (exit) => assert.isTrue(Exit.isSuccess(exit)))))
})

describe("dead waiters", () => {
  it.effect.each([["casualty", 13_500], ["survivor", 12_000]] as const)(
    "delay the lock by a constant time if the holder is a %s, and live waiters keep their order",
    ([holder, limit]) =>
      TestCluster.scenario(Locks.layer, (cluster) =>
        Effect.gen(function*() {
          const order: Array<number> = []
          const work = holder === "casualty" ? Effect.never : Effect.sleep(8000)
          yield* Effect.sleep(3000)
          yield* Effect.forkScoped(cluster.node(holder === "casualty" ? "n3" : "n1").run(Locks.withLock(work, "a")))
          const dead = Effect.replicateEffect(Locks.withLock(Effect.never, "a"), 150, { concurrency: "unbounded" })
          yield* Effect.forkScoped(Effect.delay(cluster.node("n3").run(dead), 1000))
          yield* Effect.sleep(3000)
          yield* cluster.node("n3").kill
          const live = (i: number) =>
            cluster.node(i % 2 === 0 ? "n2" : "n1").run(Locks.withLock(Effect.sync(() => order.push(i)), "a")).pipe(
              Effect.delay(2000 + 100 * i)
            )
          const [, millis] = yield* timed(Effect.forEach([0, 1, 2, 3, 4], live, { concurrency: "unbounded" }))
          assert.isBelow(millis, limit + 1000)
          assert.deepStrictEqual(order, [0, 1, 2, 3, 4])
          yield* cluster.start("n3")
        }), { config })
  )
})
