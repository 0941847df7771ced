/** Tests the schedule, retries and failover of cron jobs. */
import { RaftNode } from "@effect-raft/node"
import { assert, it } from "@effect/vitest"
import { Cause, Cron, Effect, Exit, Layer, Schedule } from "effect"
import { Raft, ReplicatedCron } from "effect-raft"
import * as CronOverview from "effect-raft/integration/CronOverview"
import * as Logs from "../../../../test/fixtures/Logs.ts"
import { ids, minute, scenario, until } from "../clusters/CronCluster.ts"

it.effect("each occurrence runs once, and nothing is written between occurrences", () =>
  scenario(() => ({}), function*(cluster, { started }) {
    const last = cluster.leader.run(Raft.Raft.use(({ status }) => Effect.map(status, ({ last }) => last)))
    yield* until(2.02)
    const before = yield* last
    yield* until(2.99)
    assert.deepStrictEqual([started, yield* last], [[1, 2], before])
  }))

it.effect.each([["all", [2, 4, 6, 8]], ["latest", [6, 8]], ["none", [8]]] as const)(
  "after an outage, catchUp %s runs %j",
  ([catchUp, expected]) =>
    scenario(() => ({ catchUp, cron: Cron.parseUnsafe("*/2 * * * *") }), function*(cluster, { started }) {
      yield* until(0.5)
      for (const id of ids) yield* cluster.node(id).kill
      yield* until(7.5)
      for (const id of ids) yield* cluster.start(id)
      yield* until(8.5)
      assert.deepStrictEqual(started, [...expected])
    })
)

it.effect.each(["kill", "isolate", "stop"] as const)(
  "after %s, another node repeats the run, even without catching up",
  (fault) =>
    scenario(() => ({ catchUp: "none", work: Effect.sleep("100 seconds") }), function*(cluster, runs) {
      yield* until(2.2)
      yield* cluster.node(runs.node)[fault]
      // A shutdown releases the claim before its lease expires.
      yield* Effect.sleep(fault === "stop" ? "2 seconds" : "25 seconds")
      assert.deepStrictEqual(runs.started, [1, 1])
      yield* until(4.5)
      assert.deepStrictEqual(runs.finished, [1])
    })
)

it.effect("a shutdown lets a short run finish", () =>
  scenario(() => ({ work: Effect.sleep("4 seconds") }), function*(cluster, runs) {
    yield* until(1.02)
    yield* cluster.node(runs.node).stop
    yield* until(1.9)
    assert.deepStrictEqual([runs.started, runs.finished], [[1], [1]])
  }))

it.effect("a run that outlasts its interval is not overlapped", () =>
  scenario(() => ({ work: Effect.sleep("130 seconds") }), function*(_, { finished, started }) {
    yield* until(3.5)
    assert.deepStrictEqual([started, finished], [[1, 3], [1]])
  }))

it.effect.each(
  [["fails", Effect.fail("no")], ["dies", Effect.die("no")], ["is interrupted", Effect.interrupt]] as const
)(
  "a run that %s is retried, and then yields to the next occurrence",
  ([, work]) =>
    scenario(() => ({ work, retry: Schedule.recurs(1) }), function*(_, { started }) {
      yield* until(2.5)
      assert.deepStrictEqual(started, [1, 1, 2, 2])
    })
)

it.effect("skewed clocks neither repeat nor skip an occurrence", () =>
  scenario((id) => ({ skew: id === "n1" ? 0.7 * minute : 0 }), function*(cluster, { started }) {
    yield* until(2.5)
    assert.deepStrictEqual(started, [1, 2, 3])
    yield* cluster.node("n1").kill
    yield* until(4.5)
    assert.deepStrictEqual(started, [1, 2, 3, 4])
  }))

it.effect.each(ids)(
  "a clock that is two hours ahead on %s follows the cluster's date",
  (fast) =>
    scenario((id) => ({ skew: id === fast ? 120 * minute : 0 }), function*(_, { started }) {
      yield* until(2.5)
      assert.deepStrictEqual(started, [1, 2])
    })
)

it.effect("a changed schedule has no backlog, and an occurrence of both schedules runs once", () => {
  let cron = Cron.parseUnsafe("1,5,7 * * * *")
  return scenario(() => ({ cron, catchUp: "all" }), function*(cluster, { started }) {
    cron = Cron.parseUnsafe("2-6,8 * * * *")
    for (const [index, id] of ids.entries()) {
      yield* until(3.5 + index)
      yield* cluster.node(id).stop
      yield* cluster.start(id)
    }
    yield* until(8.5)
    assert.deepStrictEqual(started, [1, 4, 5, 6, 8])
  })
})

it.effect("a schedule counts from its first process, even if a later process registers it", () => {
  let cron = Cron.parseUnsafe("30 * * * *")
  return scenario(() => ({ cron }), function*(cluster, { started }) {
    cron = Cron.parseUnsafe("1 * * * *")
    yield* cluster.node("n1").isolate
    yield* cluster.start(yield* cluster.node("n1").stop)
    yield* until(1.2)
    yield* cluster.start(yield* cluster.node("n2").stop)
    yield* until(1.5)
    assert.deepStrictEqual(started, [])
    yield* cluster.heal
    yield* until(2)
    assert.deepStrictEqual(started, [1])
  })
})

it.effect("a schedule that never occurs fails the layer", () =>
  Effect.map(
    Effect.exit(scenario(() => ({ cron: Cron.parseUnsafe("0 0 30 2 *") }), function*() {
      yield* until(1)
    })),
    (exit) => assert.include(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "", "never occurs")
  ))

it.effect.each([["latest", [1, 2881]], ["none", [1]], ["all", [1, 1, 1441, 2881]]] as const)(
  "a run that was left unfinished for two days counts as missed, so catchUp %s runs %j",
  ([catchUp, expected]) => {
    let [skew, work] = [0, Effect.never as Effect.Effect<void>]
    return scenario(
      () => ({ catchUp, cron: Cron.parseUnsafe("1 0 * * *"), skew, work }),
      function*(cluster, { started }) {
        yield* until(1.5)
        for (const id of ids) yield* cluster.node(id).kill
        skew = (2 * 24 * 60 + 10) * minute
        work = Effect.void
        for (const id of ids) yield* cluster.start(id)
        yield* until(3)
        assert.deepStrictEqual(started, [...expected])
        const [job] = yield* cluster.leader.run(Effect.orDie(CronOverview.jobs))
        assert.deepStrictEqual(job?.failures.map(({ id }) => id), catchUp === "all" ? [] : ["1970-01-01T00:01:00.000Z"])
      }
    )
  }
)

it.effect("a retried occurrence runs once with its own time, and skips no later one", () => {
  let work: Effect.Effect<void, string> = Effect.fail("no")
  return scenario(() => ({ work: Effect.suspend(() => work), retry: Schedule.recurs(0) }), function*(cluster, runs) {
    const retry = (id: string) => cluster.leader.run(Effect.orDie(Effect.map(CronOverview.retry("job", [id]), Boolean)))
    yield* until(2.5)
    assert.deepStrictEqual([yield* retry("1970-01-01T00:01:00.000Z"), yield* retry("yesterday")], [true, false])
    yield* until(2.7)
    work = Effect.void
    yield* retry("1970-01-01T00:01:00.000Z")
    yield* until(3.5)
    assert.deepStrictEqual([runs.started, runs.finished], [[1, 2, 1, 1, 3], [1, 3]])
    assert.deepStrictEqual(yield* cluster.leader.run(Effect.orDie(CronOverview.jobs)), [{
      name: "job",
      isRunning: false,
      waiting: 0,
      lastSuccess: 3 * minute,
      failures: [{ id: "1970-01-01T00:02:00.000Z", failedAt: 2 * minute, why: "Error: no" }]
    }])
  })
})

it.effect("occurrences that are retried while another runs are all repeated", () => {
  let work: Effect.Effect<void, string> = Effect.fail("no")
  return scenario(() => ({ work: Effect.suspend(() => work), retry: Schedule.recurs(0) }), function*(cluster, runs) {
    yield* until(2.5)
    work = Effect.sleep("10 seconds")
    yield* until(3.05)
    for (const at of [1, 2]) {
      yield* cluster.leader.run(Effect.orDie(CronOverview.retry("job", [`1970-01-01T00:0${at}:00.000Z`])))
    }
    yield* until(3.6)
    assert.deepStrictEqual(runs.finished, [3, 1, 2])
  })
})

it.effect.each([["1 * * * *", "fails the layer"], ["0 * * * *", "logs an error"]])(
  "a second job with the same name and the schedule %s %s",
  ([second, result]) =>
    Effect.gen(function*() {
      const errors: Array<string> = []
      const jobOf = (cron: string) =>
        ReplicatedCron.make({ name: "job", cron: Cron.parseUnsafe(cron), execute: Effect.void })
      const exit = yield* Layer.merge(jobOf("0 * * * *"), jobOf(second!)).pipe(
        Layer.provide(RaftNode.layerMemory([])),
        Layer.provide(Logs.into(errors)),
        Layer.build,
        Effect.exit
      )
      assert.match(result === "logs an error" ? errors.join() : String(exit), /two cron jobs are named job/)
      assert.strictEqual(Exit.isSuccess(exit), result === "logs an error")
    })
)
