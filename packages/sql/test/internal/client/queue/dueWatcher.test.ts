import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber, identity, Layer, Schema } from "effect"
import * as Work from "effect-raft/integration/Work"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"
import * as Logs from "../../../../../../test/fixtures/Logs.ts"
import { Dispatcher, retryDelay } from "../../../../src/internal/client/queue/dispatcher.ts"
import { DueWatcher } from "../../../../src/internal/client/queue/dueWatcher.ts"
import { JobTable } from "../../../../src/internal/client/queue/jobTable.ts"
import { quietMark } from "../../../../src/internal/client/queue/memberFeed.ts"

const node = SqlQueue.layer().pipe(
  Layer.provideMerge(RaftNode.layerMemory([Sql.service()])),
  Layer.provideMerge(RunningClock.layer)
)

const pollInterval = 60_000

it.effect("a failed query for due jobs is repeated after the retry delay, with one warning", () =>
  Effect.gen(function*() {
    const [sql, isolation, queue] = [yield* SqlClient.SqlClient, yield* Work.currentIsolation, "jobs"]
    yield* (yield* PersistedQueue.make({ name: queue, schema: Schema.Int })).offer(7)
    const tableOf = (name: string) => new JobTable(sql, name, pollInterval)
    const table = tableOf("effect_queue")
    const queriedAt: Array<number> = []
    table.dueOf = (queues) =>
      Effect.flatMap(
        Clock.currentTimeMillis,
        (now) => tableOf(queriedAt.push(now) <= 2 ? "missing" : "effect_queue").dueOf(queues)
      )
    const watcher = new DueWatcher(table, pollInterval)
    const release = () => Effect.void
    const [requestDue, shared] = [watcher.request, { awaitStart: Effect.yieldNow, claim: sql.batch }]
    const dispatcher = new Dispatcher({ isolation, pollInterval, queue, release, requestDue, shared, table })
    watcher.dispatchers.set(queue, dispatcher)
    const lines: Array<string> = []
    yield* Effect.forkChild(Effect.provide(Effect.raceFirst(watcher.run(), dispatcher.run()), Logs.into(lines)))

    const { job } = yield* Effect.timeout(dispatcher.take(identity), 10 * retryDelay)
    assert.strictEqual(job.element, "7")
    assert.isAtLeast(queriedAt[2]! - queriedAt[0]!, 2 * retryDelay)
    assert.deepStrictEqual(lines, ["SqlQueue cannot take jobs, and keeps trying"])
  }).pipe(Effect.provide(node)))

it.effect("a worker takes over a job that it has never seen waiting, as soon as the lock expires", () =>
  Effect.gen(function*() {
    const [sql, jobs] = [yield* SqlClient.SqlClient, yield* PersistedQueue.make({ name: "jobs", schema: Schema.Int })]
    const taken = yield* Effect.forkChild(jobs.take((job, { attempts }) => Effect.succeed({ job, attempts })))
    // Another process stores and claims the job in one quiet write, and then dies.
    const claimed = sql`INSERT INTO effect_queue
      (id, queue_name, element, state, attempts, acquired_by, acquired_at, visible_at, created_at, updated_at)
      VALUES ('a', 'jobs', '7', 'pending', 1, 'dead', datetime(), datetime(), datetime(), datetime())`
    yield* Effect.delay(sql.batch([claimed, sql.unsafe(quietMark)]), 2000)
    assert.deepStrictEqual(yield* Effect.timeout(Fiber.join(taken), "125 seconds"), { job: 7, attempts: 2 })
  }).pipe(Effect.provide(node)))
