/** A job returns to the occurrences that a wrong clock has skipped, and no further. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Cron, DateTime, Effect, Layer, Logger } from "effect"
import { type Raft, ReplicatedCron } from "effect-raft"
import { covers, withClaim } from "../../../src/internal/cron/cronGaps.ts"
import { type CronRecord, record } from "../../../src/internal/cron/cronRecord.ts"
import * as CronState from "../../../src/internal/cron/cronState.ts"
import { using } from "../../../src/internal/primitives/handlerInputs.ts"

const minute = 60_000
const day = 1440 * minute
const startDate = "2027-01-01"

/** Each shift moves the clocks of `shifted` by some days, for 100 seconds. Returns the minutes that have run. */
const runsAfter = (shifts: ReadonlyArray<number>, catchUp: "all" | "latest", nodes = 1, shifted = ["n1"]) => {
  const runs: Array<number> = []
  const execute = (at: DateTime.Utc) =>
    Effect.sync(() => runs.push((DateTime.toEpochMillis(at) - Date.parse(startDate)) / minute))
  const job = ReplicatedCron.make({ name: "job", cron: Cron.parseUnsafe("* * * * *"), catchUp, execute })
  const node = (options: Raft.Options) => Layer.provideMerge(job, ReplicatedCron.layer(options))
  return TestCluster.scenario(
    node,
    Effect.fnUntraced(function*(cluster) {
      yield* Effect.sleep("70 seconds")
      for (const days of shifts) {
        for (const id of shifted) yield* cluster.node(id).shiftClock(days * day)
        yield* Effect.sleep("100 seconds")
      }
      yield* Effect.sleep("40 seconds")
      return runs
    }),
    { nodes, startDate }
  ).pipe(Effect.provide(Logger.layer([])))
}

it.effect("a sole node's job resumes after two jumps ahead and one correction", () =>
  Effect.map(runsAfter([1, 1, -2], "latest"), (runs) => {
    assert.isAbove(Math.max(...runs), 2880)
    assert.deepStrictEqual([runs[0], runs.at(-1)], [1, 6])
  }))

it.effect("a clock that was far behind repeats nothing", () =>
  Effect.map(runsAfter([-20_000, 20_000], "all"), (runs) => assert.deepStrictEqual(runs, [1, 2, 3, 4, 5])))

it.effect("one of three clocks cannot return a job", () =>
  Effect.gen(function*() {
    const runs: Array<number> = []
    const execute = (at: DateTime.Utc) => Effect.sync(() => runs.push(DateTime.toEpochMillis(at)))
    const job = ReplicatedCron.make({ name: "job", cron: Cron.parseUnsafe("* * * * *"), execute })
    const node = (options: Raft.Options) => Layer.provideMerge(job, ReplicatedCron.layer(options))
    yield* TestCluster.scenario(
      node,
      Effect.fnUntraced(function*(cluster) {
        yield* Effect.sleep("70 seconds")
        for (const id of ["n1", "n2", "n3"]) yield* cluster.node(id).shiftClock("1 day")
        yield* Effect.delay(cluster.node("n1").shiftClock("-1 hour"), "70 seconds")
        yield* Effect.sleep("90 seconds")
      }),
      { startDate }
    )
    assert.deepStrictEqual(runs, [...new Set(runs)].sort())
  }).pipe(Effect.provide(Logger.layer([]))))

it("only level 6 returns a job, and only from the finished claim that the request names", () => {
  const gaps = [{ from: 1000, to: 5000 }, { from: 6000, to: 9000 }]
  const [recorded] = CronState.register(
    CronState.initial,
    record.nameOf("job"),
    record.encode({ failures: [], gaps }),
    0
  )
  const claim = { name: "job", at: 9000, millis: 1 }
  const [claimed, token] = CronState.claim(recorded, claim, 0)
  const ended = (isFinished: boolean) => CronState.release(claimed, { ...claim, token, isFinished }, 0)
  const lastAfter = (state: typeof claimed, requests: ReadonlyArray<number>, hasLevel6 = true) =>
    using({ hasLevel6 }, () =>
      CronState.status(
        requests.reduce((next, last) => CronState.release(next, CronState.rewinding("job", last), 0), state),
        "job"
      ).last)
  const requests = [[9000], [9000, 9000], [9000, 6000], [9000, 6000, 1000]]
  assert.deepStrictEqual(requests.map((each) => lastAfter(ended(true), each)), [6000, 6000, 1000, 1000])
  assert.deepStrictEqual([lastAfter(ended(true), [9000], false), lastAfter(ended(false), [9000])], [9000, 9000])
})

it("many small gaps do not displace a large one, and a job that has returned forgets its gaps", () => {
  let kept: CronRecord = withClaim({ failures: [] }, day, { from: 0, to: day })
  for (let at = day + 2000; at < day + 200_000; at += 2000) kept = withClaim(kept, at, { from: at - 2000, to: at })
  assert.deepStrictEqual([kept.gaps?.length, covers(kept, day, 1000), covers(kept, day, -1)], [16, true, false])
  assert.isFalse(covers(kept, day, day - minute))
  assert.deepStrictEqual(withClaim(kept, 1000, undefined).gaps, [])
})
