/** Tests what locks report while their node cannot serve them. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Option, Schema } from "effect"
import { Locks, type Raft, Replicated } from "effect-raft"
import { Busy, NotLeader } from "effect-raft/RaftError"
import { Transport } from "effect-raft/Transport"

class App extends Replicated.Service<App>()("app/App", { state: Schema.Int, commands: {}, queries: {} }) {
  static readonly layer = App.toLayer(0, {})
}

it.effect.each([0, 1, 1000, 5000, 8000, 30_000])(
  "a try-lock with maxWait %i fails until all members run the locks",
  (maxWait) => {
    let isUpgraded = false
    const layer = (options: Raft.Options): ReturnType<typeof App.layer> =>
      options.id === "n3" && !isUpgraded ? App.layer(options) : Replicated.node([App.layer, Locks.layer], options)
    const tryLock = Effect.flatMap(
      Effect.serviceOption(Locks.Locks),
      (locks) =>
        Locks.withLockIfAvailable(Effect.void, "a", { maxWait }).pipe(
          Effect.provideService(Locks.Locks, Option.getOrThrow(locks))
        )
    )
    return TestCluster.scenario(layer, (cluster) =>
      Effect.gen(function*() {
        yield* Effect.sleep("3 seconds")
        const error = yield* cluster.node("n1").run(Effect.flip(tryLock))
        assert.propertyVal(error, "kind", "ServicePending")
        assert.include(error.message, "n3")
        isUpgraded = true
        yield* Effect.andThen(cluster.node("n3").stop, cluster.start("n3"))
        yield* Effect.sleep("5 seconds")
        assert.isTrue(Option.isSome(yield* cluster.node("n1").run(tryLock)))
      })).pipe(Effect.provide(Logger.layer([])))
  }
)

it.effect.each([[0, 0], [1, 0], [1000, 0], [0, 2], [1000, 2], [5000, 2], [20_000, 2]] as const)(
  "a remote try-lock with maxWait %i fails if %i of 3 members run the locks",
  ([maxWait, count]) => {
    const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))
    const layer = (options: Raft.Options): ReturnType<typeof App.layer> =>
      members.slice(0, count).some(({ id }) => id === options.id)
        ? Replicated.node([App.layer, Locks.layer], options)
        : App.layer(options)
    return TestCluster.scenario(
      layer,
      (cluster) =>
        Effect.flip(Locks.withLockIfAvailable(Effect.void, "a", { maxWait })).pipe(
          Effect.delay("3 seconds"),
          Effect.map((error) => assert.propertyVal(error, "kind", "Unsupported")),
          Effect.provide(Replicated.client([Locks.Locks], { members })),
          Effect.provideService(Transport, { join: cluster.network.join })
        )
    ).pipe(Effect.provide(Logger.layer([])))
  }
)

it.effect("a singleton on a blocked node warns with backoff, and starts within a second of the recovery", () =>
  TestCluster.scenario(Locks.layer, (cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const locks = yield* Locks.Locks
      const blocked = Effect.fail(new Busy({ kind: "Blocked", retryAfter: 1000 }))
      let [isBlocked, hasStarted, warnings] = [true, false, 0]
      yield* Locks.singleton("a", () => Effect.sync(() => hasStarted = true)).pipe(
        Effect.provideService(Locks.Locks, {
          ...locks,
          Acquire: (request) => isBlocked ? blocked : locks.Acquire(request)
        }),
        Effect.provide(Logger.layer([Logger.make(() => warnings++)])),
        Effect.forkChild
      )
      yield* Effect.sleep("200 seconds")
      // At 1, 2, 4, 8, 16, 32, 64, 124 and 184 seconds.
      assert.strictEqual(warnings, 9)
      isBlocked = false
      yield* Effect.sleep(1200)
      assert.isTrue(hasStarted)
    })), { config: { electionTimeout: 2000, heartbeatInterval: 500 } }))

/** Runs `withLock` with a lease of a minute. A release fails for as long as `rejection` returns an error. */
const withRejectedRelease = (rejection: () => Busy | NotLeader | undefined) =>
  Locks.Locks.use((locks) =>
    Effect.provideService(Locks.withLock(Effect.void, "a", { lease: "1 minute" }), Locks.Locks, {
      ...locks,
      Release: (request) =>
        Effect.suspend(() => {
          const error = rejection()
          return error === undefined ? locks.Release(request) : Effect.fail(error)
        })
    })
  )

it.effect("a lock is released after an overload that outlasts the call, and an election", () =>
  TestCluster.scenario(Locks.layer, (cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      let error: Busy | NotLeader | undefined = new Busy({ kind: "Overloaded", retryAfter: 100 })
      yield* Effect.timeout(withRejectedRelease(() => error), "2 seconds")
      yield* Effect.sleep("2 seconds")
      error = new NotLeader({ leader: undefined })
      yield* Effect.sleep(500)
      error = undefined
      yield* Effect.sleep(500)
      assert.isTrue(Option.isSome(yield* Locks.withLockIfAvailable(Effect.void, "a")))
    }))))

it.effect.each([["Overloaded", 11_000], ["Blocked", 0]] as const)(
  "a release that keeps failing with %s stops within %i ms of the call",
  ([kind, limit]) =>
    TestCluster.scenario(Locks.layer, (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        let attempts = 0
        yield* withRejectedRelease(() => {
          attempts++
          return new Busy({ kind, retryAfter: 100 })
        })
        yield* Effect.sleep(limit)
        const before = attempts
        yield* Effect.sleep("2 seconds")
        assert.strictEqual(attempts, before)
      })))
)

it.effect("a lock is released if an election follows an overload during the call", () =>
  TestCluster.scenario(Locks.layer, (cluster) =>
    cluster.leader.run(Effect.gen(function*() {
      const election = Array.from({ length: 20 }, () => new NotLeader({ leader: undefined }))
      const errors = [new Busy({ kind: "Overloaded", retryAfter: 100 }), ...election]
      yield* withRejectedRelease(() => errors.shift())
      yield* Effect.sleep("2 seconds")
      assert.isTrue(Option.isSome(yield* Locks.withLockIfAvailable(Effect.void, "a")))
    }))))
