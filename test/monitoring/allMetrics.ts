/** Collects every metric that effect-raft exports. */
import * as MetricsRoute from "@effect-raft/transport/MetricsRoute"
import { Effect, Metric, Stream } from "effect"
import { Locks, Replicated } from "effect-raft"
import { TestClock } from "effect/testing"
import { exportGauges } from "../../packages/raft/src/internal/work/workGauges.ts"
import { recordRun } from "../../packages/raft/src/internal/work/workMetrics.ts"
import * as MixedCluster from "../../packages/raft/test/internal/parts/MixedCluster.ts"
import { Fleet } from "../../packages/raft/test/Leases/Fleet.ts"
import { startMember } from "../../packages/sql/test/singleMember.ts"
import * as TestNodes from "../fixtures/TestNodes.ts"

const clientCounts = () => ({
  connected: 1,
  limit: 2,
  refused: { Full: 0, Secret: 0, Certificate: 0, Unfinished: 0, Other: 0 }
})

/** The metrics output of a cluster that is set up to export every metric. */
export const printed = Effect.gen(function*() {
  const nodes = yield* TestNodes.make({
    storage: (_, storage) => ({ ...storage, size: () => 1 }),
    transport: (_, __, { join }) => ({
      join: (self, receive) =>
        Effect.map(join(self, receive), (all) => ({ ...all, certificateRemaining: () => 1, clientCounts }))
    })
  })
  const leader = yield* nodes.awaitLeader
  yield* TestNodes.result(leader.raft.propose("a"))
  const { counter } = (yield* MixedCluster.make({ ids: ["mixed"] })).get("mixed")
  const totals = Stream.provideService(Replicated.watch(MixedCluster.Counter, "Total"), MixedCluster.Counter, counter)
  yield* MixedCluster.run(Stream.runForEach(Stream.take(totals, 2), () => counter.Add({ amount: 1 })))
  yield* MixedCluster.make({
    ids: ["timed"],
    node: (_, options) => Replicated.node([Locks.layer, Fleet.layer], options)
  })
  const sql = yield* startMember({ id: "sql", bootstrap: { members: [{ id: "sql", address: "sql" }] } })
  yield* MixedCluster.run(sql`CREATE TABLE t (a)`)
  const counts = { waiting: 1, running: 0, failed: 0 }
  yield* exportGauges(Effect.succeed([
    { kind: "queue", name: "mail \"a\"\n", table: "effect_queue", ...counts, oldestWaiting: 1500 },
    { kind: "queue", name: "mail", ...counts, done: 1, oldestWaiting: 0 },
    { kind: "outbox", name: "app/Orders.mails", ...counts, oldestWaiting: 0, oldestBlocked: 0 },
    { kind: "cron job", name: "report", ...counts, lastSuccess: 1000 },
    { kind: "workflow", name: "Order", ...counts, done: 1 },
    { kind: "entity", name: "Account", ...counts, done: 1 }
  ]))
  for (const kind of ["queue", "cron job", "outbox"] as const) yield* recordRun({ kind, name: "mail" }, "success", 20)
  yield* TestClock.adjust(1000)
  return yield* MetricsRoute.text
}).pipe(TestNodes.seeded, Effect.provideService(Metric.MetricRegistry, new Map()))
