/** The upgrade from format version 1, with generated columns and `CHECK` constraints that call changed functions. */
import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { Unknown } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as FormatUpgrade from "../../../../../../src/internal/member/versions/formatUpgrade.ts"
import { Database } from "../../../../../../src/internal/sqlite/database/database.ts"
import { MemoryStore } from "../../../../../../src/internal/sqlite/stores/memoryStore.ts"
import { encodeV4 } from "../../../../../../src/internal/statements/protocol/commandCodec.ts"
import { pack } from "../../../../../../src/internal/statements/protocol/packedCommands.ts"
import { StuckApply } from "../../../../../../src/internal/workers/stuckApply.ts"
import { command, OneDatabase, request, summarize } from "../../../../../OneDatabase.ts"

const inVersion1 = (...statements: ReadonlyArray<string>): OneDatabase => {
  const one = new OneDatabase()
  for (const sql of statements) assert.isArray(summarize(one.run(sql)[0]), sql)
  return one
}

const tableWith = (columns: string): OneDatabase =>
  inVersion1(
    `CREATE TABLE t (id INTEGER PRIMARY KEY, d, word, ${columns})`,
    "INSERT INTO t (id, d, word) VALUES (1, '1970-01-01 02:00', NULL), (2, '1970-01-01 00:30', 'now')"
  )

const hours = "h REAL AS (unixepoch(d) / 3600)"

it.each([
  hours,
  `${hours} STORED`,
  "k TEXT AS (\"UnixEpoch\"(d)) UNIQUE",
  "s AS (unixepoch(d)) STORED",
  "s GENERATED ALWAYS AS (unixepoch(d))",
  "s ANY AS (unixepoch(d))",
  "s INTEGER AS (unixepoch(d) + id)",
  "s INTEGER AS (unixepoch(d) * 1000000007)",
  "s AS (CAST(unixepoch(d) / 7 AS REAL))",
  "s AS (CASE WHEN id > 0 THEN unixepoch(d) END)",
  "CHECK (unixepoch(t.d) / 3600 > 0)",
  "CHECK (unixepoch(d) NOT LIKE '%00')",
  "k TEXT, CHECK (k = unixepoch(d))",
  "k TEXT, CHECK (unixepoch(d) BETWEEN 0 AND k)",
  "g AS (CAST(unixepoch(unixepoch(d) / 7 * 7, 'unixepoch') AS REAL))",
  "g AS (log(2, d))",
  "g AS (pow(d, 0))",
  "g AS (pow(d, CAST(id AS INTEGER)))",
  "g AS (pow(1, id * 1e999))",
  "g AS (strftime(id, d))"
])("%s keeps version 1, even without rows", (columns) => {
  const one = inVersion1(`CREATE TABLE t (id INTEGER PRIMARY KEY, d, ${columns})`)
  assert.match(String(summarize(one.upgrade(4))), /table "t".*replace/)
  assert.strictEqual(one.database.format().version, 1)
})

it.each([
  "made DEFAULT (unixepoch() / 7), g AS (date(d))",
  "s INTEGER AS (unixepoch(d)) STORED, g AS (s / 3600)",
  "g DECIMAL(20, 0) GENERATED ALWAYS AS (unixepoch(d) * 1000 + 7 * 86400)",
  "g REAL AS (unixepoch(d) - unixepoch('2000-01-01')) STORED",
  "g AS (round((unixepoch(d) - 5) / 3600.0, 1)) STORED",
  "g AS (CAST(unixepoch(d) AS INTEGER) / 7 || strftime('%Y', d)) STORED",
  "g AS (CAST(unixepoch(CAST(unixepoch(d) AS REAL) + id, 'unixepoch', 'start of day') AS REAL)) STORED",
  "g AS (pow(id, 1e1)) CHECK (unixepoch(d) < 1e9)",
  "g AS (CASE WHEN unixepoch(d) >= 3600 THEN pow(id, 2) ELSE pow(2, id) END) STORED",
  "g CHECK (d IS NULL OR unixepoch(d) IS NOT NULL AND unixepoch(d) > id) CHECK (unixepoch(d) BETWEEN -1 AND 9999)"
])("%s is upgraded and keeps its values and types", (columns) => {
  const one = tableWith(columns)
  one.run("CREATE INDEX i ON t (g || '')")
  const before = one.read("SELECT *, typeof(g) FROM t")
  assert.deepStrictEqual(summarize(one.upgrade(4)), [])
  assert.isArray(summarize(one.run("UPDATE t SET word = word")[0]))
  assert.deepStrictEqual(one.read("SELECT *, typeof(g) FROM t"), before)
  assert.strictEqual(one.value("PRAGMA integrity_check"), "ok")
})

it.each(["pow(x, y)", "power(x, y)", "log(b, x)"])("the advised rewrite of %s keeps its values", (call) => {
  const [numbers, others] = ["(0), (1), (-1), (2), (3), (5), (0.5), (-2.5), (NULL)", "('2a'), ('0'), (9e999), (-9e999)"]
  const filled = (expression: string, values: string) =>
    inVersion1(
      `CREATE TABLE t (x, y, b AS (y), g AS (${expression}))`,
      `WITH v (n) AS (VALUES ${values}) INSERT INTO t SELECT v.n, w.n FROM v, v AS w`
    )
  const [original, query] = [filled(call, numbers), "SELECT quote(g) FROM t"]
  const [, rewrite = ""] = /replace .*? with (.*\))/.exec(String(summarize(original.upgrade(4)))) ?? []
  assert.deepStrictEqual(filled(rewrite, numbers).read(query), original.read(query))
  const rewritten = filled(rewrite, `${numbers}, ${others}`)
  const before = rewritten.read(query)
  assert.deepStrictEqual(summarize(rewritten.upgrade(4)), [])
  assert.deepStrictEqual(rewritten.read(query), before)
})

it.each([
  "ALTER TABLE t ADD COLUMN c CHECK (c <= unixepoch('subsec') + 60)",
  "ALTER TABLE t ADD COLUMN g REAL AS (julianday('SubSecond') - julianday(d))",
  "ALTER TABLE t ADD COLUMN c CHECK (c <= \"date\"())",
  "CREATE INDEX i ON t (d) WHERE d < date('subsec')"
])("a definition that reads the clock keeps version 1: %s", (definition) => {
  const one = inVersion1("CREATE TABLE t (d)", definition)
  assert.match(String(summarize(one.upgrade(4))), /(?:table "t"|index "i") reads the clock/)
  one.version = 1
  assert.isArray(summarize(one.run("INSERT INTO t (d) VALUES ('2000-01-01')")[0]))
})

it("an indexed 'now' keeps version 1, and a stored one can be replaced after the upgrade", () => {
  const one = tableWith("g AS (date(word)) STORED UNIQUE")
  one.run("CREATE INDEX i ON t (date(word))")
  assert.include(summarize(one.upgrade(4)), "table \"t\" contains a value such as 'now'")
  one.version = 1
  one.run("DROP INDEX i")
  assert.deepStrictEqual(summarize(one.upgrade(4)), [])
  assert.isArray(summarize(one.run("UPDATE t SET word = g")[0]))
  assert.strictEqual(one.value("PRAGMA integrity_check"), "ok")
})

it("a skipped upgrade and its skip command keep version 1", () => {
  const batchOf = (index: number, bytes: Uint8Array) => ({ terms: [1], indexes: [index], times: [0], ...pack([bytes]) })
  const upgrade = batchOf(1, encodeV4({ kind: "upgrade" }))
  const stuck = new StuckApply({ batchOf: () => upgrade, restartDuring: () => {} }, 1000)
  stuck.onProgress(1, 1, 1000)
  const skip = stuck.skipCommand({ term: 1, index: 1 })
  stuck.lookAhead(skip)
  const database = new Database(new MemoryStore(), { skipped: stuck.skipped })
  assert.include(summarize(database.apply(upgrade).results[0]), "skipped")
  database.apply(batchOf(2, skip))
  assert.strictEqual(database.format().version, 1)
})

it.effect("members share one backoff, in proportion to the duration of the failed upgrade", () =>
  Effect.gen(function*() {
    let index = 0
    const node = {
      peers: Effect.succeed([]),
      status: Effect.succeed({ id: "n1", members: [{ id: "n1" }] }),
      propose: () => Effect.delay(Effect.sync(() => ++index), 10)
    }
    const call = () =>
      Effect.succeed({ version: 1, ...index > 0 && { failedUpgrade: { index, message: "", millis: 300 } } })
    const start = FormatUpgrade.make(node as never, call as never)
    const { ensure } = yield* start
    yield* Effect.forkScoped(Effect.all([ensure, ensure, ensure], { concurrency: 3 }))
    yield* TestClock.adjust(500)
    yield* start
    yield* TestClock.adjust("290 seconds")
    assert.strictEqual(index, 1)
    yield* TestClock.adjust("20 seconds")
    assert.strictEqual(index, 2)
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([]))))

it.effect("a statement that waits for a slow upgrade is not reported as committed", () =>
  Effect.gen(function*() {
    const node = {
      peers: Effect.succeed([]),
      status: Effect.succeed({ id: "n1", members: [{ id: "n1" }] }),
      propose: () => Effect.fail(new Unknown({ position: undefined, reason: "the command is committed" }))
    }
    const { ensure } = yield* FormatUpgrade.make(node as never, (() => Effect.succeed({ version: 1 })) as never)
    const { _tag, message } = yield* Effect.flip(ensure)
    assert.strictEqual(_tag, "Busy")
    assert.notInclude(message, "committed")
  }))

it("a table that is recreated with a cast to REAL is upgraded and keeps its values", () => {
  const one = tableWith(`${hours} STORED`)
  one.run("CREATE TABLE child (id REFERENCES t ON DELETE CASCADE)", "INSERT INTO child VALUES (2)")
  assert.include(summarize(one.upgrade(4)), "CAST(unixepoch(...) AS REAL)")
  one.version = 1
  const steps = [
    "CREATE TABLE copy (id INTEGER PRIMARY KEY, d, h REAL AS (CAST(unixepoch(d) AS REAL) / 3600) STORED)",
    "INSERT INTO copy SELECT id, d FROM t",
    "DROP TABLE t",
    "ALTER TABLE copy RENAME TO t"
  ].map((sql) => request(sql))
  one.apply({ ...command(...steps), ignoresForeignKeys: true })
  assert.deepStrictEqual(summarize(one.upgrade(4)), [])
  one.run("UPDATE t SET d = d")
  assert.strictEqual(one.value("SELECT h FROM t JOIN child USING (id)"), 0.5)
})

it("an upgrade to version 2 replays without the check", () => {
  const one = tableWith(hours)
  assert.deepStrictEqual(summarize(one.upgrade(2)), [])
  assert.deepStrictEqual(summarize(one.upgrade(4)), [])
})
