import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber } from "effect"
import { type ReadRequest, Reads, type Ready } from "../../../../src/internal/driver/requests/reads.ts"
import { defaults } from "../../../../src/RaftConfig.ts"
import { Fatal, NotLeader, Unknown } from "../../../../src/RaftError.ts"
import { OvertakingQuery, PatientQuery } from "../../../../src/shared/SlowWork.ts"

const options = { consistency: "linearizable", maxAge: Number.POSITIVE_INFINITY } as const

type StalenessCheck = ConstructorParameters<typeof Reads>[3]

const make = (config = defaults, checkStaleness: StalenessCheck = () => undefined) => {
  const ready: Array<Ready> = []
  const count = { wakeups: 0, starts: 0 }
  const applier = {
    applied: 3,
    guard: { status: () => ({ isBlocked: false }) },
    read: (each: Ready) => void ready.push(each),
    start: () => void count.starts++,
    stop: (fatal: Fatal) => {
      for (const { requests, reads } of ready) for (const each of requests) reads.complete(each, Exit.fail(fatal))
    }
  }
  return { applier, count, ready, reads: new Reads(config, () => void count.wakeups++, applier, checkStaleness) }
}

const fork = <A, E>(effect: Effect.Effect<A, E>) => Effect.forkChild(effect, { startImmediately: true })

describe("a heartbeat round for reads", () => {
  it.effect("is released in the iteration after all its reads complete", () =>
    Effect.gen(function*() {
      const { ready, reads } = make()
      const callers = yield* Effect.forEach(
        ["a", "b"],
        (query) => Effect.forkChild(reads.read(query, options), { startImmediately: true })
      )
      reads.collect(0, false)
      reads.ready({ _tag: "ReadReady", read: 1, index: 1, validUntil: Number.POSITIVE_INFINITY })
      const [first, second] = ready[0]?.requests ?? []
      if (first === undefined || second === undefined) {
        return assert.fail("nothing is ready")
      }

      reads.complete(first, Exit.succeed(1))
      reads.collect(1, true)
      assert.strictEqual(reads.callers.expiry, defaults.requestTimeout)
      reads.complete(second, Exit.succeed(2))
      reads.collect(2, true)
      assert.strictEqual(reads.callers.expiry, Number.POSITIVE_INFINITY)
      assert.deepStrictEqual(yield* Fiber.joinAll(callers), [1, 2])
    }))
})

describe("reads", () => {
  const leaderless = { leader: undefined, isAwaited: true }
  const later = Number.POSITIVE_INFINITY

  it.effect("are retried with the next leader if the previous leader did not confirm them, and release their slots", () =>
    Effect.gen(function*() {
      const { ready, reads } = make({ ...defaults, maxRequests: 1 })
      for (let round = 1; round <= 10; round++) {
        const caller = yield* Effect.forkChild(reads.read("a", options), { startImmediately: true })
        reads.collect(0, false)
        reads.failed({ _tag: "ReadFailed", read: 2 * round - 1 }, leaderless)
        assert.deepStrictEqual(reads.collect(1, false), [{ _tag: "Read", now: 1, read: 2 * round, isLease: false }])
        reads.ready({ _tag: "ReadReady", read: 2 * round, index: 1, validUntil: later })
        for (const request of ready.pop()?.requests ?? []) reads.complete(request, Exit.succeed(round))
        assert.strictEqual(yield* Fiber.join(caller), round)
      }
    }))

  it.effect("fail when the node stops, including those not yet processed", () =>
    Effect.gen(function*() {
      const { reads } = make()
      const early = yield* Effect.forkChild(reads.read("a", options), { startImmediately: true })
      reads.collect(0, false)
      const late = yield* Effect.forkChild(reads.read("b", options), { startImmediately: true })
      const stopped = new Fatal({ reason: "Stopped", cause: new Error("closed") })
      const stale = yield* fork(reads.read("c", { ...options, consistency: "stale" }))
      reads.callers.stop(stopped)
      const after = yield* fork(reads.read("d", options))
      for (const caller of [early, late, stale, after]) {
        assert.deepStrictEqual(caller.pollUnsafe(), Exit.fail(stopped))
      }
    }))

  it.effect("are rejected at capacity, and accepted again after other reads complete or are cancelled", () =>
    Effect.gen(function*() {
      const { ready, reads } = make({ ...defaults, maxRequests: 1 })
      const startRead = Effect.suspend(() =>
        Effect.forkChild(Effect.exit(reads.read("a", options)), { startImmediately: true })
      )
      const tagOf = (exit: unknown) => `${exit}`.match(/Busy|Unknown/)?.[0] ?? "pending"
      const cancelled: ReadRequest = { query: "a", answer: () => assert.fail("the read was cancelled") }
      reads.submit(cancelled, options)
      assert.strictEqual(tagOf((yield* startRead).pollUnsafe()), "Busy")
      const stale = yield* Effect.exit(reads.read("a", { ...options, consistency: "stale" }))
      assert.strictEqual(tagOf(stale), "Busy")

      reads.cancel(cancelled)
      const caller = yield* startRead
      assert.strictEqual(tagOf(caller.pollUnsafe()), "pending")
      reads.collect(0, false)
      reads.expire(defaults.requestTimeout)
      assert.strictEqual(tagOf(caller.pollUnsafe()), "Unknown")
      assert.strictEqual(tagOf((yield* startRead).pollUnsafe()), "pending")
      assert.deepStrictEqual(ready, [])
    }))

  it.effect("time out individually", () =>
    Effect.gen(function*() {
      const { reads } = make()
      const callers = yield* Effect.forEach([0, 100], (now) =>
        Effect.tap(
          Effect.forkChild(Effect.exit(reads.read("a", options)), { startImmediately: true }),
          () => Effect.sync(() => reads.collect(now, false))
        ))
      reads.expire(defaults.requestTimeout)
      assert.deepStrictEqual(callers.map((caller) => caller.pollUnsafe() === undefined), [false, true])
      assert.strictEqual(reads.callers.expiry, defaults.requestTimeout + 100)
    }))

  it.effect("that time out without a leader are not submitted later", () =>
    Effect.gen(function*() {
      const { reads } = make()
      yield* Effect.forkChild(Effect.exit(reads.read("a", options)), { startImmediately: true })
      reads.collect(0, true)
      reads.expire(defaults.requestTimeout)
      assert.deepStrictEqual(reads.collect(defaults.requestTimeout, false), [])
    }))

  it.effect("that may be stale are served immediately, upgraded to linearizable, or rejected with a leader hint", () =>
    Effect.gen(function*() {
      const error = new NotLeader({ leader: "n2" })
      // The state is 50 ms old. For a lower `maxAge`, a follower rejects the read and the leader must confirm it.
      const checkStaleness: StalenessCheck = (maxAge) => maxAge >= 50 ? undefined : maxAge >= 10 ? "confirm" : error
      const { count, ready, reads } = make(defaults, checkStaleness)
      const startRead = (maxAge: number) => fork(reads.read("a", { consistency: "stale", maxAge }))

      yield* startRead(50)
      assert.deepStrictEqual([ready.length, ready[0]?.index, count.starts, count.wakeups], [1, 0, 1, 1])
      const rejected = yield* startRead(9)
      assert.deepStrictEqual(rejected.pollUnsafe(), Exit.fail(error))
      yield* startRead(10)
      const strict = yield* fork(reads.read("a", { ...options, maxAge: 9 }))
      assert.deepStrictEqual([count.wakeups, strict.pollUnsafe()], [3, undefined])
      assert.deepStrictEqual(reads.collect(7, false), [{ _tag: "Read", now: 7, read: 1, isLease: false }])
      assert.strictEqual(reads.callers.failures.counts.NotLeader, 1)
    }))

  it.effect("produce one engine input per consistency level, and none before there is a leader", () =>
    Effect.gen(function*() {
      const { reads } = make()
      for (const consistency of ["lease", "linearizable", "lease"] as const) {
        yield* fork(reads.read("a", { ...options, consistency }))
      }
      assert.deepStrictEqual(reads.collect(0, true), [])
      assert.deepStrictEqual(reads.collect(5, false), [
        { _tag: "Read", now: 5, read: 1, isLease: false },
        { _tag: "Read", now: 5, read: 2, isLease: true }
      ])
      assert.deepStrictEqual(reads.collect(6, false), [])
    }))

  it.effect("fail with a leader hint if this node is not the leader", () =>
    Effect.gen(function*() {
      const { reads } = make()
      const caller = yield* fork(reads.read("a", options))
      reads.collect(0, false)
      reads.failed({ _tag: "ReadFailed", read: 1 }, { leader: "n2", isAwaited: false })
      assert.deepStrictEqual(caller.pollUnsafe(), Exit.fail(new NotLeader({ leader: "n2" })))
      assert.strictEqual(reads.callers.expiry, later)
    }))

  it.effect("that time out report why: no leader, no confirmation, or a lagging state", () =>
    Effect.gen(function*() {
      const { requestTimeout } = defaults
      const unconfirmed = new Unknown({ position: undefined })
      const cases = [
        [true, undefined, new NotLeader({ leader: undefined })],
        [false, undefined, unconfirmed],
        [false, 3, unconfirmed]
      ] as const
      for (const [isAwaited, index, error] of cases) {
        const { reads } = make()
        const caller = yield* fork(reads.read("a", options))
        reads.collect(0, isAwaited)
        if (index !== undefined) reads.ready({ _tag: "ReadReady", read: 1, index, validUntil: later })
        reads.expire(requestTimeout)
        assert.deepStrictEqual(caller.pollUnsafe(), Exit.fail(error))
        // The engine may still respond.
        reads.ready({ _tag: "ReadReady", read: 1, index: 5, validUntil: later })
        reads.failed({ _tag: "ReadFailed", read: 1 }, leaderless)
        assert.deepStrictEqual(reads.collect(requestTimeout, false), [])
      }
      const { reads } = make()
      const caller = yield* fork(reads.read("a", options))
      reads.collect(0, false)
      reads.ready({ _tag: "ReadReady", read: 1, index: 4, validUntil: later })
      reads.expire(requestTimeout)
      assert.include(`${caller.pollUnsafe()}`, "has applied its log up to entry 3, but the query needs entry 4")
    }))

  it.effect("outlast their timeout if they are patient, but only once a quorum has confirmed them", () =>
    Effect.gen(function*() {
      const { reads } = make()
      let keepsWaiting = true
      const read = fork(reads.read(new PatientQuery(() => keepsWaiting), options))
      const confirmed = yield* read
      reads.collect(0, false)
      reads.ready({ _tag: "ReadReady", read: 1, index: 4, validUntil: later })
      const unconfirmed = yield* read
      reads.collect(10, false)
      reads.expire(defaults.requestTimeout)
      reads.expire(defaults.requestTimeout + 10)
      assert.deepStrictEqual([confirmed.pollUnsafe(), unconfirmed.pollUnsafe()?._tag], [undefined, "Failure"])
      keepsWaiting = false
      reads.expire(reads.callers.expiry)
      assert.include(`${confirmed.pollUnsafe()}`, "the query needs entry 4")
    }))

  it.effect("do not count as failed if they may not overtake, because their callers then wait", () =>
    Effect.gen(function*() {
      const { reads } = make()
      const error = yield* Effect.flip(reads.read(new OvertakingQuery(), { ...options, consistency: "stale" }))
      assert.deepStrictEqual([error._tag, reads.callers.failures.counts.Busy, reads.callers.count], ["Busy", 0, 0])
    }))

  it.effect("time out if they are stale and the state machine stays busy", () =>
    Effect.gen(function*() {
      const { reads } = make()
      const caller = yield* fork(reads.read("a", { ...options, consistency: "stale" }))
      assert.deepStrictEqual(reads.collect(10, true), [])
      assert.strictEqual(reads.callers.expiry, 10 + defaults.requestTimeout)
      reads.expire(reads.callers.expiry)
      assert.include(`${caller.pollUnsafe()}`, "state machine is busy, and has applied the log up to entry 3")
    }))

  it.effect("do not wake the loop if they are stale and the state machine is idle", () =>
    Effect.gen(function*() {
      const { applier, count, reads } = make()
      applier.start = () => void reads.callers.all.forEach((request) => reads.complete(request, Exit.succeed(1)))
      assert.strictEqual(yield* reads.read("a", { ...options, consistency: "stale" }), 1)
      assert.strictEqual(count.wakeups, 0)
    }))

  it.effect("are retried as linearizable if the lease expired, unless they were cancelled", () =>
    Effect.gen(function*() {
      const { ready, reads } = make()
      yield* fork(reads.read("a", { ...options, consistency: "lease" }))
      reads.collect(0, false)
      reads.ready({ _tag: "ReadReady", read: 1, index: 1, validUntil: 5 })
      const [request = assert.fail("nothing is ready")] = ready[0]?.requests ?? []
      reads.retry(request)
      assert.deepStrictEqual(reads.collect(9, false), [{ _tag: "Read", now: 9, read: 2, isLease: false }])
      reads.cancel(request)
      reads.retry(request)
      assert.deepStrictEqual(reads.collect(10, false), [])
      assert.isTrue(reads.callers.isIdle)
    }))
})
