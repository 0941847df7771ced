/** Sweeps latency and work duration against leases and timeouts, for locks and refs. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Schema, type Scope } from "effect"
import { Locks, MemoryNetwork, MemoryStorage, RaftError, Replicated, ReplicatedRef } from "effect-raft"
import { sampleOf } from "../../../../../test/fixtures/completeRun.ts"

class Count extends ReplicatedRef.Service<Count>()("app/Count", { schema: Schema.Int, initial: 0 }) {}

const node = Replicated.node([Count.layer, Locks.layer], {
  id: "n1",
  bootstrap: { members: [{ id: "n1", address: "n1" }] }
}).pipe(Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]), Layer.provide(MemoryNetwork.layer()))

const run = <E>(test: Effect.Effect<void, E, Count | Locks.Locks | Scope.Scope>) =>
  test.pipe(Effect.delay(3000), Effect.scoped, Effect.provide(Layer.provide(node, RunningClock.layer)))

const requestTimeout = 5000

/** Delays a request and its response. A request that was sent arrives even if its caller is interrupted. */
const link = (roundTrip: number) =>
  Effect.map(
    Effect.scope,
    (scope) => <A, E>(request: Effect.Effect<A, E>) =>
      Effect.forkIn(Effect.delay(request, roundTrip / 2), scope).pipe(
        Effect.flatMap(Fiber.join),
        Effect.tap(Effect.sleep(roundTrip / 2)),
        Effect.timeoutOrElse({
          duration: requestTimeout,
          orElse: () => Effect.fail(new RaftError.Unknown({ position: undefined }))
        })
      )
  )

const sweep = (roundTrips: ReadonlyArray<number>, durations: ReadonlyArray<number>) =>
  roundTrips.flatMap((roundTrip, row) =>
    durations.flatMap((duration, column) =>
      sampleOf([false, true], 2, row + column).map((flag) => [roundTrip, duration, flag] as const)
    )
  )

it.effect.each(sweep([0, 1000, 2400, 4500], [0, 4000, 11_000]))(
  "every update is applied once with a round trip of %i ms and a function of %i ms (blocking: %s)",
  ([roundTrip, duration, blocks]) =>
    run(Effect.gen(function*() {
      const [count, send] = [yield* Count, yield* link(roundTrip)]
      const update = Effect.suspend(() => {
        let isBlocked = false
        const distant: typeof count = {
          ...count,
          Read: (request) => send(count.Read(request)),
          Write: (request) => send(count.Write(request)),
          Join: (request) => send(count.Join(request)),
          Stay: (request) => Effect.suspend(() => isBlocked ? Effect.void : send(count.Stay(request)))
        }
        return ReplicatedRef.updateEffect(distant, (value: number) => {
          isBlocked = blocks
          return Effect.map(Effect.sleep(duration), () => (isBlocked = false, value + 1))
        })
      })
      yield* Effect.timeout(Effect.replicateEffect(update, 4, { concurrency: 4 }), "3 minutes")
      assert.strictEqual(yield* ReplicatedRef.get(count), 4)
    }))
)

it.effect.each(sweep([0, 2400, 4500, 5500, 12_000], [100, 15_000]))(
  "a lock has one owner and passes on with a round trip of %i ms and work of %i ms (queued first: %s)",
  ([roundTrip, duration, isQueued]) =>
    run(Effect.gen(function*() {
      const [locks, send] = [yield* Locks.Locks, yield* link(roundTrip)]
      let [requests, owners, maxOwners] = [0, 0, 0]
      const distant: typeof locks = {
        ...locks,
        Acquire: (request) =>
          Effect.suspend(() => isQueued && requests++ === 0 ? locks.Acquire(request) : send(locks.Acquire(request))),
        Renew: (request) => send(locks.Renew(request)),
        Release: (request) => send(locks.Release(request))
      }
      const work = Effect.acquireUseRelease(
        Effect.sync(() => maxOwners = Math.max(maxOwners, ++owners)),
        () => Effect.sleep(duration),
        () => Effect.sync(() => owners--)
      )
      if (isQueued) yield* Effect.forkScoped(Locks.withLock(Effect.sleep(500), "a"))
      const slow = isQueued ? Locks.withLock(work, "a") : Locks.withLockIfAvailable(work, "a", { maxWait: "1 hour" })
      yield* Effect.forkScoped(
        Effect.delay(
          Effect.provideService(Effect.asVoid<unknown, unknown, Locks.Locks>(slow), Locks.Locks, distant),
          100
        )
      )
      yield* Effect.sleep(1000 + roundTrip / 2)
      yield* Effect.timeout(Locks.withLock(work, "a"), 2 * requestTimeout + 2 * duration)
      assert.strictEqual(maxOwners, 1)
    }))
)

it.effect("a delayed release of an unanswered request does not release the caller's later lock", () =>
  run(Effect.gen(function*() {
    const [locks, send] = [yield* Locks.Locks, yield* link(14_000)]
    const unknown = Effect.fail(new RaftError.Unknown({ position: undefined }))
    let [requests, releases] = [0, 0]
    const flaky: typeof locks = {
      ...locks,
      Acquire: (request) => Effect.tap(locks.Acquire(request), () => requests++ < 2 ? unknown : Effect.void),
      // The first release arrives after its retry, while the work runs.
      Release: (request) => releases++ === 0 ? send(locks.Release(request)) : locks.Release(request)
    }
    const work = Locks.withLockIfAvailable(Effect.sleep(10_000), "a", { maxWait: "1 minute" })
    assert.strictEqual((yield* Effect.provideService(work, Locks.Locks, flaky))._tag, "Some")
  })))

it.effect.each([7000, 13_000, 28_000, 39_900])(
  "a lock whose grant is lost in an outage of %i ms is used and released",
  (outage) =>
    run(Effect.gen(function*() {
      const locks = yield* Locks.Locks
      const unknown = Effect.delay(Effect.fail(new RaftError.Unknown({ position: undefined })), requestTimeout)
      let [requests, isDown] = [0, true]
      const send = <A, E>(request: Effect.Effect<A, E>) =>
        Effect.suspend((): Effect.Effect<A, E | RaftError.Unknown> =>
          requests++ === 0 ? Effect.andThen(request, unknown) : isDown ? unknown : request
        )
      const flaky: typeof locks = {
        ...locks,
        Acquire: (request) => send(locks.Acquire(request)),
        Release: (request) => send(locks.Release(request))
      }
      yield* Effect.forkScoped(Effect.delay(Effect.sync(() => isDown = false), outage))
      const work = Locks.withLockIfAvailable(Effect.void, "a", { maxWait: "40 seconds", lease: "10 minutes" })
      assert.strictEqual((yield* Effect.provideService(work, Locks.Locks, flaky))._tag, "Some")
      assert.isUndefined(yield* locks.Token({ name: "a" }))
    }))
)
