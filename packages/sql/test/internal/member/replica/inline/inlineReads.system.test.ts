/** Queries on the event loop: which are admitted, what they cost, and that they return what a reader returns. */
import * as Sql from "@effect-raft/sql"
import { afterEach, assert, describe, it, vi } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { busyMachine } from "../../../../../../../test/fixtures/busyMachine.ts"
import { temporaryDirectory } from "../../../../../../../test/fixtures/temporaryDirectory.ts"
import { judge, maxRowBytes } from "../../../../../src/internal/sqlite/readers/admission.ts"
import { InlineConnection } from "../../../../../src/internal/sqlite/readers/inlineConnection.ts"
import { WorkerClient } from "../../../../../src/internal/workers/workerClient.ts"
import { startMember } from "../../../../singleMember.ts"

const schema = `
  CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT UNIQUE, owner INT, body, tail);
  CREATE INDEX by_owner ON t (owner);
  CREATE TABLE pairs (key TEXT PRIMARY KEY, value) WITHOUT ROWID`

const fill = (
  rows: number,
  body = "i"
) => `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
   INSERT INTO t SELECT i, 'n' || i, i % 7, ${body}, i FROM n`

describe("admission", () => {
  const database = new DatabaseSync(":memory:")
  database.exec(`${schema};
    CREATE VIEW everything AS SELECT * FROM t;
    CREATE VIEW Übersicht AS SELECT * FROM t;
    CREATE TABLE computed (id INTEGER PRIMARY KEY, big AS (zeroblob(id)));
    CREATE TABLE sparse (id INTEGER PRIMARY KEY, a);
    CREATE INDEX some ON sparse (a) WHERE a = 1;
    CREATE TABLE large (id INTEGER PRIMARY KEY, body, tail);
    INSERT INTO large VALUES (1, zeroblob(${maxRowBytes}), 1);
    CREATE VIRTUAL TABLE search USING fts5(text)`)
  const isAdmitted = (sql: string) => judge(database, sql, new Map()).isAdmitted

  it.each([
    "SELECT * FROM t WHERE id = ?",
    "SELECT body FROM t WHERE name = ? AND tail IS NOT NULL LIMIT 1",
    "SELECT * FROM t WHERE id >= ? ORDER BY id LIMIT 100",
    "SELECT * FROM t WHERE owner = ? ORDER BY id DESC LIMIT ?",
    "SELECT value, tail + 1 FROM pairs JOIN t ON t.id = value WHERE key = ?",
    "SELECT a FROM sparse WHERE id = ?"
  ])("admits %s", (sql) => assert.isTrue(isAdmitted(sql)))

  it.each([
    "SELECT * FROM t WHERE tail = ? LIMIT 1",
    "SELECT * FROM t WHERE owner = ? AND tail = ? LIMIT 1",
    "SELECT * FROM t LIMIT 1 OFFSET ?",
    "SELECT * FROM t ORDER BY tail LIMIT 1",
    "SELECT DISTINCT owner FROM t",
    "SELECT count(*) FROM t",
    "SELECT sum(tail) FROM t WHERE owner = ?",
    "SELECT * FROM t, pairs LIMIT 1",
    "SELECT * FROM t JOIN pairs ON key = name LIMIT 1",
    "SELECT * FROM t WHERE id = (SELECT id FROM t WHERE tail = ?)",
    "SELECT name || name FROM t WHERE id = ?",
    "SELECT name LIKE ? FROM t WHERE id = 1",
    "SELECT random() FROM t WHERE id = 1",
    "SELECT * FROM Everything WHERE id = ?",
    "SELECT * FROM Übersicht WHERE id = ?",
    "SELECT 1 FROM (SELECT a + a AS a FROM (SELECT id + id AS a FROM t WHERE id = ?)) WHERE a OR 1",
    "SELECT * FROM computed WHERE id = ?",
    "SELECT * FROM sparse WHERE id > ?",
    "SELECT tail FROM large WHERE id = ?",
    "SELECT * FROM search WHERE rowid = ?",
    "SELECT * FROM sqlite_schema"
  ])("rejects %s", (sql) => assert.isFalse(isAdmitted(sql)))

  it("reports the duration of its scans, and none for a table that is already measured", () => {
    const { measured, scanMillis = 0 } = judge(database, "SELECT * FROM t WHERE id = ?", new Map())
    assert.isAbove(scanMillis, 0)
    assert.strictEqual(judge(database, "SELECT tail FROM t WHERE id = ?", measured).scanMillis, 0)
  })

  const unusedJoins = (count: number) =>
    Array.from({ length: count }, (_, at) => `LEFT JOIN t t${at} ON t${at}.id = t.owner`).join(" ")

  it("counts the joins that the planner omits from the bytecode", () => {
    assert.isTrue(isAdmitted(`SELECT t.id FROM t ${unusedJoins(7)} WHERE t.id = ?`))
    assert.isFalse(isAdmitted(`SELECT t.id FROM t ${unusedJoins(8)} WHERE t.id = ?`))
  })

  const indexes = (count: number) => Array.from({ length: count }, (_, at) => `CREATE INDEX i${at} ON t (tail)`)

  it.each([
    ["very many indexes on one table", indexes(100).join(";")],
    ["very large statistics", "INSERT INTO sqlite_stat1 SELECT 't', 'by_owner', '1 1' FROM t a, t b"]
  ])("rejects every query if the schema has %s", (_, change) => {
    const other = new DatabaseSync(":memory:")
    other.exec(`${schema}; ${fill(200)}; ANALYZE`)
    const isLookupAdmitted = () => judge(other, "SELECT * FROM t WHERE id = ?", new Map()).isAdmitted
    assert.isTrue(isLookupAdmitted())
    other.exec(change)
    assert.isFalse(isLookupAdmitted())
    other.close()
  })
})

/** This thread's CPU time in milliseconds. Unlike elapsed time, it does not grow while other processes run. */
const cpuTime = (): number => {
  const { system, user } = process.threadCpuUsage()
  return (system + user) / 1000
}

it.live("the most expensive admitted queries take a few milliseconds", () =>
  Effect.gen(function*() {
    const file = join(yield* temporaryDirectory, "app.db")
    const database = new DatabaseSync(file)
    database.exec(`${schema}; ${fill(300, `replace(hex(zeroblob(${maxRowBytes / 4 - 16})), '0', 'é')`)}`)
    const aliases = ["b", "c", "d", "e", "f", "g", "h"]
    const joins = aliases.map((alias, at) => `JOIN t ${alias} ON ${alias}.id = t.tail + ${at + 1}`)
    const connection = new InlineConnection(file, () => performance.now())
    for (
      const sql of [
        `SELECT ${Array(115).fill("body").join()} FROM t`,
        `SELECT ${Array(25).fill("body + 1").join()} FROM t`,
        `SELECT ${aliases.map((alias) => `${alias}.tail`).join()} FROM t ${joins.join(" ")} WHERE t.id = 1`,
        "SELECT body, body, body, body FROM t",
        "SELECT tail FROM t"
      ]
    ) {
      assert.isTrue(judge(database, sql, new Map()).isAdmitted, sql)
      const run = () =>
        connection.run({ sql, params: [], form: "rows", bigints: false, at: 0, seed: "" }, performance.now() + 1)
      // The first run prepares the statement.
      run()
      const [runs, start] = [20, cpuTime()]
      for (let count = 0; count < runs; count++) run()
      assert.isBelow((cpuTime() - start) / runs, 8, sql)
    }
    connection.close()
    database.close()
  }))

describe("a member", () => {
  afterEach(() => vi.restoreAllMocks())

  const start = Effect.gen(function*() {
    const file = join(yield* temporaryDirectory, "app.db")
    const sql = yield* startMember({ file }, busyMachine)
    yield* sql.unsafe(schema)
    const { run } = InlineConnection.prototype
    /** The number of inline runs, and of those that returned rows. */
    const inline = { tried: 0, served: 0 }
    vi.spyOn(InlineConnection.prototype, "run").mockImplementation(function(this: InlineConnection, ...args) {
      const result = run.apply(this, args)
      inline.tried++
      if (result !== undefined) inline.served++
      return result
    })
    /** Repeats a query until it has been tried inline. */
    const warm = (query: Effect.Effect<unknown, unknown>) =>
      Effect.suspend(() => {
        const tried = inline.tried
        return Effect.repeat(Effect.delay(query, 1), { until: () => inline.tried > tried })
      })
    return { inline, sql, warm }
  })

  const stale = Sql.withConsistency({ consistency: "stale" })

  it.live("returns the same results and errors inline, after writes and schema changes", () =>
    Effect.gen(function*() {
      const { inline, sql, warm } = yield* start
      yield* sql.unsafe(fill(3))
      const query = sql`SELECT * FROM t WHERE id = ${2}`
      /** A comment in front keeps a query in the reader. */
      const oracle = sql`/**/ SELECT * FROM t WHERE id = ${2}`
      const changes = [
        "UPDATE t SET body = x'00ff'",
        "UPDATE t SET body = 'é\u{1F600}', tail = 0.5",
        "ALTER TABLE t RENAME COLUMN body TO __proto__",
        "ALTER TABLE t ADD COLUMN extra DEFAULT 'x'",
        "UPDATE t SET tail = 9007199254740993",
        "DELETE FROM t",
        "DROP TABLE t"
      ]
      const outcomes = (statement: typeof query) =>
        Effect.forEach(
          [statement, statement.values, statement.raw],
          (form) => Effect.catch(form, ({ message }) => Effect.succeed(message))
        )
      for (const change of changes) {
        if (change !== "DELETE FROM t") yield* warm(query)
        yield* sql.unsafe(change)
        assert.deepStrictEqual(yield* outcomes(query), yield* outcomes(oracle), change)
      }
      assert.isAbove(inline.served, 3)
    }))

  it.live("returns the new columns after a schema change whose first response was lost", () =>
    Effect.gen(function*() {
      const { sql, warm } = yield* start
      yield* sql.unsafe(fill(1))
      const query = sql`SELECT * FROM t WHERE id = ${1}`
      yield* warm(query)
      // The writer gets each batch twice, as if its process had exited after the commit.
      const { send } = WorkerClient.prototype
      vi.spyOn(WorkerClient.prototype, "send").mockImplementation(function(this: WorkerClient, ...call) {
        if (call[0] === "apply") send.call(this, call[0], call[1], () => {})
        return send.apply(this, call)
      })
      yield* Effect.ignore(sql`ALTER TABLE t DROP COLUMN body`)
      assert.deepStrictEqual(yield* query, [{ id: 1, name: "n1", owner: 1, tail: 1 }])
    }))

  it.live("observes each acknowledged write, beside other writers", () =>
    Effect.gen(function*() {
      const { inline, sql, warm } = yield* start
      yield* sql.unsafe(fill(4, "0"))
      const read = (id: number) => sql<{ body: number }>`SELECT body FROM t WHERE id = ${id}`
      yield* warm(read(1))
      yield* Effect.forEach([1, 2, 3, 4], (id) =>
        Effect.gen(function*() {
          for (let body = 1; body <= 100; body++) {
            yield* sql`UPDATE t SET body = ${body} WHERE id = ${id}`
            assert.deepStrictEqual(yield* read(id), [{ body }])
          }
        }), { concurrency: 4 })
      assert.isAbove(inline.served, 0)
    }))

  it.live("stops running a query inline once a large row is written", () =>
    Effect.gen(function*() {
      const { inline, sql, warm } = yield* start
      yield* sql.unsafe(fill(1))
      const query = stale(sql`SELECT tail FROM t WHERE id = ${1}`)
      yield* warm(query)
      yield* sql`UPDATE t SET body = zeroblob(20000000)`
      inline.tried = 0
      for (let run = 0; run < 20; run++) assert.deepStrictEqual(yield* query, [{ tail: 1 }])
      assert.strictEqual(inline.tried, 0)
    }))

  it.live("returns every row of a query that misses its deadline", () =>
    Effect.gen(function*() {
      const { inline, sql, warm } = yield* start
      yield* sql.unsafe(fill(10_000))
      yield* warm(Effect.map(sql`SELECT id FROM t`, (rows) => assert.lengthOf(rows, 10_000)))
      assert.strictEqual(inline.served, 0)
    }))

  it.live("lets timers run while many callers repeat an inline query", () =>
    Effect.gen(function*() {
      const { inline, sql, warm } = yield* start
      yield* sql.unsafe(fill(50))
      const query = stale(sql`SELECT * FROM t`)
      yield* warm(query)
      const callers = yield* Effect.forkChild(Effect.replicateEffect(Effect.forever(query), 64, { concurrency: 64 }))
      for (let turn = 0; turn < 20; turn++) {
        inline.tried = 0
        yield* Effect.promise(() => new Promise((resolve) => setImmediate(resolve)))
        // A run takes more than 10 µs.
        assert.isBelow(inline.tried, 400)
      }
      yield* Fiber.interrupt(callers)
    }))

  it.live("leaves no WAL file after a shutdown", () =>
    Effect.gen(function*() {
      const { warm } = yield* start
      const file = join(yield* temporaryDirectory, "other.db")
      yield* Effect.scoped(
        Effect.flatMap(
          startMember({ file }, busyMachine),
          (sql) => Effect.andThen(sql.unsafe(schema), warm(sql`SELECT * FROM t`))
        )
      )
      assert.isFalse(existsSync(`${file}-wal`))
    }))
})
