/** A worker changes only the jobs that its own claim holds. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Array, Effect, Layer, Schema } from "effect"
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

it.effect("any number of jobs are stored in order, and a completion changes exactly its own", () =>
  Effect.gen(function*() {
    const sql = yield* SqlClient.SqlClient
    const table = new JobTable(sql, "effect_queue", minute)
    for (const count of [1, 2, 3, 5, 7, 9, 63, 64, 65, 130]) {
      const [queue, ids] = [`queue ${count}`, Array.range(0, count).map(String)]
      yield* sql.batch(table.insertions(ids.map((id) => ({ id, queue, element: "0" })), minute))
      const { jobs } = yield* table.claim(queue, "waiting", "lock", ids.length, minute)
      yield* sql.batch(table.completions(jobs.filter(({ id }) => id !== "0"), minute))
      assert.deepStrictEqual(
        yield* sql`SELECT id, state, acquired_by FROM effect_queue WHERE queue_name = ${queue} ORDER BY sequence`
          .values,
        ids.map((id) => id === "0" ? [id, "pending", "lock"] : [id, "completed", null])
      )
    }
  }).pipe(Effect.provide(node)))

it.effect("jobs are taken in the order of their offers, in a transaction or not", () =>
  Effect.gen(function*() {
    const [sql, jobs] = [yield* SqlClient.SqlClient, yield* PersistedQueue.make({ name: "jobs", schema: Schema.Int })]
    yield* Effect.delay(Effect.all([jobs.offer(1), sql.withTransaction(jobs.offer(2)), jobs.offer(3)]), 300)
    assert.deepStrictEqual(yield* Effect.replicateEffect(jobs.take(Effect.succeed), 3), [1, 2, 3])
  }).pipe(Effect.provide(node)))
