/** A worker changes only the jobs that its own claim holds. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"
import { JobTable } from "../../../../src/internal/client/queue/jobTable.ts"

const node = SqlQueue.layer().pipe(
  Layer.provideMerge(RaftNode.layerMemory([Sql.service()])),
  Layer.provide(RunningClock.layer)
)

const minute = 60_000

it.effect("a lock passes on only once it has expired, and its old holder then cannot change the job", () =>
  Effect.gen(function*() {
    const sql = yield* SqlClient.SqlClient
    yield* (yield* PersistedQueue.make({ name: "jobs", schema: Schema.Int })).offer(1)
    const table = new JobTable(sql, "effect_queue", 2 * minute)
    const job = (yield* table.claim("jobs", "waiting", "old", 1, minute)).jobs[0]!
    assert.isEmpty((yield* table.claim("jobs", "expired", "early", 1, 3 * minute)).jobs)
    yield* table.claim("jobs", "expired", "new", 1, 4 * minute)
    assert.isFalse(yield* table.refresh(job))
    for (const write of [
      table.release(job),
      table.retry(job, "no", 0),
      table.fail(job, "no"),
      table.undoClaim("jobs", "old")
    ]) {
      yield* write
      assert.deepStrictEqual(yield* sql`SELECT state, attempts, acquired_by FROM effect_queue`.values, [[
        "pending",
        2,
        "new"
      ]])
    }
  }).pipe(Effect.provide(node)))
