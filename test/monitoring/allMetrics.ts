/** Collects every metric that effect-raft exports. */
import * as MetricsRoute from "@effect-raft/transport/MetricsRoute"
import { Effect, Metric } from "effect"
import { TestClock } from "effect/testing"
import * as MixedCluster from "../../packages/raft/test/internal/parts/MixedCluster.ts"
import * as TestNodes from "../../packages/raft/test/TestNodes.ts"
import { startMember } from "../../packages/sql/test/singleMember.ts"
import { gaugeOf } from "../../packages/stores/src/internal/metrics.ts"

/** The metrics output of a cluster that is set up to export every metric. */
export const printed = Effect.gen(function*() {
  const nodes = yield* TestNodes.make({
    storage: (_, storage) => ({ ...storage, size: () => 1 }),
    transport: (_, __, { join }) => ({
      join: (self, receive) => Effect.map(join(self, receive), (all) => ({ ...all, certificateRemaining: () => 1 }))
    })
  })
  const leader = yield* nodes.awaitLeader
  yield* TestNodes.result(leader.raft.propose("a"))
  yield* MixedCluster.make({ ids: ["mixed"] })
  const sql = yield* startMember({ id: "sql", bootstrap: { members: [{ id: "sql", address: "sql" }] } })
  yield* MixedCluster.run(sql`CREATE TABLE t (a)`)
  yield* Metric.update(gaugeOf({ node: "n1", kind: "queue", name: "mail", state: "waiting" }), 1)
  yield* TestClock.adjust(1000)
  return yield* MetricsRoute.text
}).pipe(TestNodes.seeded, Effect.provideService(Metric.MetricRegistry, new Map()))
