/** Divergence detection on three file-backed nodes when another process modifies one database. */
import * as Sql from "@effect-raft/sql"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { MemoryNetwork, type Raft } from "effect-raft"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { members, start } from "./nodes.ts"
import { clientOf, serve } from "./route.ts"
import { temporaryDirectory } from "./temporaryDirectory.ts"

/** Whether a status has a divergence alarm for this member. */
const differs = (id: string) => ({ alarms = [] }: Raft.RaftStatus) =>
  alarms.some(({ about, kind }) => kind === "state" && about === id)

it.live("a node whose database was modified rejects queries, and rebuilds the database on restart", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const network = Layer.succeedContext(yield* Layer.build(MemoryNetwork.layer()))
    const nodes = yield* Effect.forEach(members, ({ id }) => start(directory, network, id), { concurrency: 3 })
    const { sql } = nodes[0]!
    const third = nodes[2]!
    yield* sql`CREATE TABLE t (id INTEGER PRIMARY KEY, n)`
    yield* sql`INSERT INTO t VALUES (1, 1), (2, 2)`
    assert.strictEqual((yield* third.sql`SELECT * FROM t`).length, 2)
    const other = new DatabaseSync(join(directory, "n3.db"), { timeout: 5000 })
    other.exec("UPDATE t SET n = 3 WHERE id = 2")
    other.close()

    const poll = Effect.andThen(sql`INSERT INTO t (n) VALUES (0)`, third.raft.status)
    yield* Effect.repeat(Effect.delay(poll, 200), { until: differs("n3") })
    const exit = yield* Effect.exit(third.sql`SELECT * FROM t`)
    assert.include(String(exit), "state has diverged from the majority")
    yield* third.stop

    const restarted = yield* start(directory, network, "n3")
    assert.deepStrictEqual(yield* restarted.sql`SELECT n FROM t WHERE id = 2`, [{ n: 2 }])
  }).pipe(Effect.scoped))

it.live.each(
  ["files", "SQLite"] as const
)(
  "a modification made while the node was down is detected without any writes: log in %s",
  (log) =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const network = Layer.succeedContext(yield* Layer.build(MemoryNetwork.layer()))
      const nodes = yield* Effect.forEach(members, ({ id }) => start(directory, network, id, log), { concurrency: 3 })
      const { raft, sql } = nodes[0]!
      yield* sql`CREATE TABLE t (id INTEGER PRIMARY KEY, n)`
      yield* sql`INSERT INTO t VALUES (1, 1), (2, 2)`
      const { leader } = yield* raft.status
      const follower = nodes.find(({ id }) => id !== leader)!
      assert.strictEqual((yield* follower.sql`SELECT * FROM t`).length, 2)
      yield* follower.stop
      const other = new DatabaseSync(join(directory, `${follower.id}.db`))
      other.exec("UPDATE t SET n = 3 WHERE id = 2")
      other.close()

      const restarted = yield* start(directory, network, follower.id, log)
      yield* Effect.repeat(Effect.delay(restarted.raft.status, 100), { until: differs(follower.id) }).pipe(
        Effect.timeout("1 minute")
      )
      assert.include(String(yield* Effect.exit(restarted.sql`SELECT * FROM t`)), "state has diverged from the majority")

      const healthy = nodes.find(({ id }) => id !== follower.id)!
      const urls = [yield* serve(restarted.sql), yield* serve(healthy.sql)]
      const remote = yield* clientOf({ urls })
      const read = remote`SELECT n FROM t WHERE id = 2`
      const stale = Effect.provideService(read, Sql.Consistency, { consistency: "stale" })
      for (const way of [stale, read, remote.withTransaction(read)]) assert.deepStrictEqual(yield* way, [{ n: 2 }])

      yield* restarted.stop
      const rebuilt = yield* start(directory, network, follower.id, log)
      assert.deepStrictEqual(yield* rebuilt.sql`SELECT n FROM t WHERE id = 2`, [{ n: 2 }])
    }).pipe(Effect.scoped)
)
