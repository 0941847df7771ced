import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Monotonic from "effect-raft/shared/Monotonic"
import { type Lease, LeaseKeeper } from "../../../src/internal/work/leaseKeeper.ts"

/** Runs a job for `millis`, and returns how long after its start the lease was renewed, and lost. */
const run = Effect.fnUntraced(function*(keeper: LeaseKeeper, millis: number, lease: Partial<Lease> = {}) {
  const [start, renewed, lost] = [yield* Monotonic.now, new Array<number>(), new Array<number>()]
  const record = (times: Array<number>) => Effect.map(Monotonic.now, (now) => void times.push(Math.round(now - start)))
  const renew = Effect.andThen(record(renewed), lease.renew ?? Effect.succeed(true))
  const { stop } = yield* keeper.keep(
    { lease: () => 10_000, renewInterval: 1000, ...lease, renew },
    start,
    record(lost)
  )
  yield* Effect.andThen(Effect.delay(stop, millis), Effect.sleep(30_000))
  return { renewed, lost }
})

it.effect("each job is renewed on time until it ends, whichever jobs start and end around it", () =>
  Effect.gen(function*() {
    const keeper = new LeaseKeeper()
    const jobs = yield* Effect.all([
      run(keeper, 50),
      Effect.delay(run(keeper, 2500), 10),
      Effect.delay(run(keeper, 1500), 15),
      Effect.delay(run(keeper, 70, { renewInterval: 30 }), 20),
      Effect.delay(run(keeper, 1500), 500)
    ], { concurrency: "unbounded" })
    assert.deepStrictEqual(jobs.map(({ renewed }) => renewed), [[], [1000, 2000], [1000], [30, 60], [1000]])
    assert.isEmpty(jobs.flatMap(({ lost }) => lost))
  }).pipe(Effect.provide(RunningClock.layer)))

it.effect.each([
  { outcome: "is refused", last: Effect.succeed(false), lostAt: 3000 },
  { outcome: "hangs", last: Effect.never, lostAt: 12_000 }
])("a lease whose third renewal $outcome is lost after $lostAt ms", ({ last, lostAt }) =>
  Effect.gen(function*() {
    let count = 0
    const renew = Effect.suspend(() => ++count < 3 ? Effect.succeed(true) : last)
    assert.deepStrictEqual(yield* run(new LeaseKeeper(), 20_000, { renew }), {
      renewed: [1000, 2000, 3000],
      lost: [lostAt]
    })
  }).pipe(Effect.provide(RunningClock.layer)))
