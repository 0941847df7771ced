/** Slow or large SQLite operations must not block anything else. Runs on three file-backed nodes. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Stream } from "effect"
import { MemoryNetwork } from "effect-raft"
import { eventually } from "../../../../../test/fixtures/eventually.ts"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { members, start } from "../../nodes.ts"

const cluster = Effect.gen(function*() {
  const directory = yield* temporaryDirectory
  const network = Layer.succeedContext(yield* Layer.build(MemoryNetwork.layer()))
  const nodes = yield* Effect.forEach(members, ({ id }) => start(directory, network, id), { concurrency: 3 })
  const find = Effect.map(nodes[0]!.raft.status, ({ leader }) => nodes.find(({ id }) => id === leader))
  const leader = yield* eventually("there is a leader", find, { until: (node) => node !== undefined })
  return leader!
})

it.live("a slow query and a slow write do not cause a leader election", () =>
  Effect.gen(function*() {
    const { raft, sql } = yield* cluster
    yield* sql`CREATE TABLE t (n)`
    const before = yield* raft.status
    const count = sql.literal("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1500000)")
    yield* sql`${count} SELECT count(*) AS n FROM n`
    yield* sql`INSERT INTO t ${count} SELECT count(*) FROM n`
    assert.deepStrictEqual(yield* sql`SELECT n FROM t`, [{ n: 1_500_000 }])
    const after = yield* raft.status
    assert.deepStrictEqual([after.leader, after.term], [before.leader, before.term])
  }).pipe(Effect.scoped))

it.live("a snapshot does not block writes", () =>
  Effect.gen(function*() {
    const { raft, sql } = yield* cluster
    yield* sql`CREATE TABLE t (n)`
    yield* sql`INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000)
      SELECT zeroblob(10000) FROM n`
    const copying = yield* Effect.forkChild(raft.snapshot)
    let writes = 0
    while (copying.pollUnsafe() === undefined) {
      yield* sql`INSERT INTO t VALUES (1)`
      writes++
    }
    yield* Fiber.join(copying)
    // 50 MB are copied and fsynced meanwhile.
    assert.isAbove(writes, 5)
  }).pipe(Effect.scoped))

it.live("a streaming query keeps its view while the table is altered and emptied", () =>
  Effect.gen(function*() {
    const { sql } = yield* cluster
    yield* sql`CREATE TABLE t (n)`
    yield* sql`INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50000)
      SELECT i FROM n`
    let rows = 0
    const read = Effect.fnUntraced(function*(row: object) {
      assert.deepStrictEqual(Object.keys(row), ["n"])
      if (rows++ > 0) return
      yield* sql`ALTER TABLE t RENAME COLUMN n TO m`
      yield* sql`DELETE FROM t`
    })
    yield* Stream.runForEach(sql<object>`SELECT * FROM t`.stream, read)
    assert.strictEqual(rows, 50_000)
    assert.deepStrictEqual(yield* sql`SELECT m FROM t`, [])
  }).pipe(Effect.scoped))
