/** Three nodes with files. Another program changes one of the databases. */
import * as Sql from "@effect-raft/sql"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { MemoryNetwork, type Raft } from "effect-raft"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { members, start } from "./nodes.ts"
import { clientOf, serve } from "./route.ts"
import { temporaryDirectory } from "./temporaryDirectory.ts"

/** Whether a status has the alarm that the state of this member differs. */
const differs = (id: string) => ({ alarms = [] }: Raft.RaftStatus) =>
  alarms.some(({ about, kind }) => kind === "state" && about === id)

it.live("a node whose database was changed answers no more, and makes it anew when it starts again", () =>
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

    const look = Effect.andThen(sql`INSERT INTO t (n) VALUES (0)`, third.raft.status)
    yield* Effect.repeat(Effect.delay(look, 200), { until: differs("n3") })
    const exit = yield* Effect.exit(third.sql`SELECT * FROM t`)
    assert.include(String(exit), "not that of the others")
    yield* third.stop

    const again = yield* start(directory, network, "n3")
    assert.deepStrictEqual(yield* again.sql`SELECT n FROM t WHERE id = 2`, [{ n: 2 }])
  }).pipe(Effect.scoped))

it.live.each(
  ["files", "SQLite"] as const
)(
  "a database that was changed while its node was down is noticed, although nobody writes: log in %s",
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

      const again = yield* start(directory, network, follower.id, log)
      yield* Effect.repeat(Effect.delay(again.raft.status, 100), { until: differs(follower.id) }).pipe(
        Effect.timeout("1 minute")
      )
      assert.include(String(yield* Effect.exit(again.sql`SELECT * FROM t`)), "not that of the others")

      const well = nodes.find(({ id }) => id !== follower.id)!
      const urls = [yield* serve(again.sql), yield* serve(well.sql)]
      const outside = yield* clientOf({ urls })
      const read = outside`SELECT n FROM t WHERE id = 2`
      const stale = Effect.provideService(read, Sql.Consistency, { consistency: "stale" })
      for (const way of [stale, read, outside.withTransaction(read)]) assert.deepStrictEqual(yield* way, [{ n: 2 }])

      yield* again.stop
      const anew = yield* start(directory, network, follower.id, log)
      assert.deepStrictEqual(yield* anew.sql`SELECT n FROM t WHERE id = 2`, [{ n: 2 }])
    }).pipe(Effect.scoped)
)
