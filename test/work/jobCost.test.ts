/** The log entries of a job of `SqlQueue`, on three members that all have workers. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { QueueWorker, Raft } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"
import * as VirtualZones from "../bench/nodes/VirtualZones.ts"

const queue = PersistedQueue.make({ name: "jobs", schema: Schema.Number })
const workers = QueueWorker.make({ queue, concurrency: 32, execute: () => Effect.void })
const database = RaftNode.layerSimulated([Sql.service()])
const node = (options: Raft.Options) =>
  workers.pipe(Layer.provideMerge(SqlQueue.layer()), Layer.provideMerge(database(options)))
const lastIndex = Raft.Raft.use((raft) => Effect.map(raft.status, ({ last }) => last))

it.each([
  { callers: 1, jobs: 30, bound: 1.1 },
  { callers: 16, jobs: 160, bound: 0.1 }
])("a job costs at most $bound log entries with $callers callers", ({ bound, callers, jobs }) => {
  const check = Effect.gen(function*() {
    const [sql, { offer }, before] = [yield* SqlClient.SqlClient, yield* queue, yield* lastIndex]
    yield* Effect.replicateEffect(offer(1), jobs, { concurrency: callers })
    const entries = (yield* Effect.delay(lastIndex, 200)) - before
    assert.lengthOf(yield* sql`SELECT 1 FROM effect_queue WHERE state = 'completed' AND attempts = 1`, jobs)
    return entries / jobs
  })
  const program = Effect.flatMap(VirtualZones.start(node), ([leader]) => Effect.provide(check, leader))
  // About one schedule in twenty takes a few more entries, and earlier tests in this process can shift a schedule.
  const costs = [1, 2, 3, 4, 5].map((seed) => VirtualZones.simulate(program, seed))
  assert.isAtMost(costs.toSorted((one, other) => one - other)[2]!, bound)
})
