/** Command execution: failures within a batch, determinism, and size limits. */
import { assert, describe, it } from "@effect/vitest"
import * as Seeds from "../../../../../../test/fixtures/Seeds.ts"
import { dependsOnTime } from "../../../../src/internal/sqlite/semantics/legacy/format1/timeDependentSchema.ts"
import { command, OneDatabase, request, summarize } from "../../../OneDatabase.ts"

const insert = (n: number) => `INSERT INTO t VALUES (${n})`

/** Applies the same commands in one batch and one by one, and asserts that the results match. */
const both = (schema: ReadonlyArray<string>, ...statements: ReadonlyArray<string>) => {
  const [together, alone] = [new OneDatabase(), new OneDatabase()]
  for (const each of [together, alone]) {
    for (const sql of schema) assert.deepStrictEqual(summarize(each.run(sql)[0]), [[]])
  }
  const results = together.run(...statements).map(summarize)
  assert.deepStrictEqual(statements.map((sql) => summarize(alone.run(sql)[0])), results)
  const rows = "SELECT json_group_array(n) FROM (SELECT n FROM t ORDER BY n)"
  assert.strictEqual(alone.value(rows), together.value(rows))
  return { results, rows: JSON.parse(String(together.value(rows))) }
}

describe("the third of five commands in a batch", () => {
  const table = "CREATE TABLE t (n INTEGER PRIMARY KEY)"

  it("rolls back through INSERT OR ROLLBACK, and the others are applied", () => {
    const found = both([table], insert(1), insert(2), "INSERT OR ROLLBACK INTO t VALUES (3), (1)", insert(4), insert(5))
    assert.deepStrictEqual(found.rows, [1, 2, 4, 5])
    assert.strictEqual(found.results[2], "UNIQUE constraint failed: t.n")
  })

  it("rolls back in a trigger, and the others are applied", () => {
    const trigger = "CREATE TRIGGER no BEFORE INSERT ON t WHEN new.n = 3 BEGIN SELECT RAISE(ROLLBACK, 'no three'); END"
    const found = both([table, trigger], ...[1, 2, 3, 4, 5].map(insert))
    assert.deepStrictEqual(found.rows, [1, 2, 4, 5])
    assert.strictEqual(found.results[2], "no three")
  })

  it.each([" ", "\n  ", "/* later */"])(
    "violates a deferred foreign key, and the others are applied",
    (gap) => {
      const deferred = `CREATE TABLE t (n INTEGER PRIMARY KEY, p REFERENCES t(n) DEFERRABLE INITIALLY${gap}deferred)`
      const row = (n: number, p: number) => `INSERT INTO t VALUES (${n}, ${p})`
      const found = both([deferred], row(1, 1), row(2, 1), row(3, 9), row(4, 2), row(5, 5))
      assert.deepStrictEqual(found.rows, [1, 2, 4, 5])
      assert.strictEqual(found.results[2], "FOREIGN KEY constraint failed")
    }
  )

  it("creates a deferred foreign key, which is enforced for the next command", () => {
    const made = "CREATE TABLE o (p REFERENCES t(n) DEFERRABLE INITIALLY DEFERRED)"
    const found = both([table], insert(1), insert(2), made, "INSERT INTO o VALUES (7)", insert(5))
    assert.deepStrictEqual(found.rows, [1, 2, 5])
    assert.strictEqual(found.results[3], "FOREIGN KEY constraint failed")
  })

  it("fails in a function, and the others are applied", () => {
    const trigger = "CREATE TRIGGER no BEFORE INSERT ON t WHEN new.n = 3 BEGIN SELECT datetime('now', 'localtime'); END"
    const found = both([table, trigger], ...[1, 2, 3, 4, 5].map(insert))
    assert.deepStrictEqual(found.rows, [1, 2, 4, 5])
    assert.include(String(found.results[2]), "time zones")
  })

  it("is a savepoint outside a transaction, and the others are applied", () => {
    const found = both([table], insert(1), insert(2), "SAVEPOINT s", "ROLLBACK TO s", insert(5))
    assert.deepStrictEqual(found.rows, [1, 2, 5])
  })
})

describe("a write whose result JavaScript cannot represent", () => {
  it("fails and is rolled back", () => {
    const one = new OneDatabase()
    one.run("CREATE TABLE t (n)")
    const [result] = one.run("INSERT INTO t VALUES (9007199254740993) RETURNING n")
    assert.include(String(summarize(result)), "too large")
    assert.strictEqual(one.value("SELECT count(*) FROM t"), 0)
  })

  it("is also rolled back inside a transaction", () => {
    const one = new OneDatabase()
    one.run("CREATE TABLE t (n)")
    const { command, execute } = one.begin()
    assert.property(execute("INSERT INTO t VALUES (9007199254740993) RETURNING n"), "rejection")
    execute("INSERT INTO t VALUES (1)")
    assert.deepStrictEqual(summarize(one.apply(command())[0]), [])
    assert.strictEqual(one.value("SELECT count(*) FROM t"), 1)
  })
})

describe("time and randomness", () => {
  it("are deterministic in defaults, triggers, generated columns and indexes", () => {
    const databases = [new OneDatabase(), new OneDatabase()]
    const commands = [
      "CREATE TABLE t (at DEFAULT CURRENT_TIMESTAMP, r DEFAULT (hex(randomblob(8))), day AS (date(at)) STORED)",
      "CREATE TABLE log (at)",
      "CREATE INDEX days ON t (date(at))",
      "CREATE TRIGGER watch AFTER INSERT ON t BEGIN INSERT INTO log VALUES (datetime('now')); END",
      "INSERT INTO t DEFAULT VALUES",
      "INSERT INTO t DEFAULT VALUES"
    ].map((sql) => command(request(sql)))
    for (const one of databases) one.apply(...commands)
    const all =
      "SELECT json_group_array(json_array(at, r, day, (SELECT min(at) FROM log))) FROM t WHERE date(at) = '2026-01-01'"
    const [first, second] = databases.map((one) => one.value(all))
    assert.strictEqual(second, first)
    const rows: ReadonlyArray<ReadonlyArray<string>> = JSON.parse(String(first))
    assert.deepStrictEqual(rows.map(([at, , day, log]) => [at, day, log]), [
      ["2026-01-01 12:00:00", "2026-01-01", "2026-01-01 12:00:00"],
      ["2026-01-01 12:00:00", "2026-01-01", "2026-01-01 12:00:00"]
    ])
    assert.notStrictEqual(rows[0]![1], rows[1]![1])
    assert.include(JSON.stringify(databases[0]!.read(`EXPLAIN QUERY PLAN ${all}`)), "days")
  })

  it.each([
    ["date()", "2026-01-01"],
    ["strftime('%H')", "12"],
    ["unixepoch('subsec')", 1_767_268_800.25],
    ["datetime('SUBSECOND', '+1 day')", "2026-01-02 12:00:00.250"],
    ["strftime('%s', 'subsec')", "1767268800.250"],
    ["datetime('2020-01-01', 'subsec')", "2020-01-01 00:00:00.000"],
    ["timediff('now', 'subsec')", "+0000-00-00 00:00:00.000"],
    ["date(CAST('now' AS BLOB))", "2026-01-01"],
    ["date('now' || char(0) || 'and more')", "2026-01-01"]
  ])("use the statement's timestamp in %s", (expression, value) => {
    const sent = { ...request(`SELECT ${expression} AS value`), at: Date.UTC(2026, 0, 1, 12, 0, 0, 250) }
    assert.deepStrictEqual(new OneDatabase().database.read(sent), { rows: [{ value }] })
  })

  it.each([
    "CREATE TABLE t (n, at AS (datetime('now')))",
    "CREATE TABLE t (n, at GENERATED ALWAYS AS (unixepoch()) STORED)",
    "CREATE TABLE t (n CHECK (n < date('NOW')))",
    "CREATE TABLE t (n NUMERIC(5) CHECK (n < date()))",
    "CREATE INDEX i ON s (datetime('now'))",
    "CREATE INDEX i ON s (n) WHERE n < date('now')",
    "ALTER TABLE s ADD COLUMN at AS (date())"
  ])("are rejected in indexes, generated columns and checks: %s", (sql) => {
    const one = new OneDatabase()
    one.run("CREATE TABLE s (n)")
    assert.include(String(summarize(one.run(sql)[0])), "may not depend on the time")
  })
})

it.each([
  "CREATE TABLE t (n CHECK ((n) > 0), m AS (abs(n)), at DEFAULT (datetime('now')))",
  "CREATE TABLE t (n NUMERIC(5), at DEFAULT (datetime('now')))",
  "CREATE TABLE t AS WITH d AS (SELECT date('now')) SELECT * FROM d",
  "CREATE VIEW v AS WITH d AS (VALUES (date('now'))) SELECT * FROM d"
])("a schema may use the current time in defaults, views and queries: %s", (sql) => {
  assert.deepStrictEqual(summarize(new OneDatabase().run(sql)[0]), [[]])
})

it("a megabyte of constraints is scanned without timing out", () => {
  assert.isTrue(dependsOnTime(`CREATE TABLE t (n ${"CHECK (n) ".repeat(100_000)} CHECK ((n) < date()))`))
})

describe("a nondeterministic statement is rejected with the cause in the message", () => {
  it.each([
    ["ATTACH ':memory:' AS other", "attach"],
    ["CREATE TEMP TABLE t (n)", "temporary"],
    ["BEGIN", "withTransaction"],
    ["COMMIT", "withTransaction"],
    ["PRAGMA journal_mode = DELETE", "journal_mode"],
    ["PRAGMA foreign_keys = OFF", "withoutForeignKeys"],
    ["INSERT INTO s VALUES (sqlite_version())", "sqlite_version"],
    ["INSERT INTO s VALUES (total_changes())", "total_changes"],
    ["INSERT INTO s VALUES (datetime('now', 'localtime'))", "time zone"],
    ["INSERT INTO s VALUES (datetime('now', CAST('utc' AS BLOB)))", "time zone"],
    ["INSERT INTO s VALUES (fts5_source_id())", "fts5_source_id"],
    ["INSERT INTO s VALUES (fts3_tokenizer('simple'))", "fts3_tokenizer"],
    ["INSERT INTO s SELECT position FROM effect_raft", "effect_raft"],
    ["INSERT INTO s SELECT pgsize FROM dbstat", "dbstat"],
    ["INSERT INTO s SELECT count(*) FROM DBSTAT", "dbstat"],
    ["CREATE VIRTUAL TABLE pages USING dbstat", "dbstat"],
    ["CREATE VIRTUAL TABLE pages USING 'DBSTAT'(main)", "dbstat"],
    ["PRAGMA main.data_version", "data_version"],
    ["PRAGMA page_size = 512", "page_size"],
    ["INSERT INTO s SELECT * FROM Pragma_Data_Version", "data_version"],
    ["INSERT INTO s SELECT * FROM pragma_page_count", "page_count"],
    ["UPDATE effect_raft SET position = 0", "effect_raft"],
    ["DROP TABLE effect_raft", "effect_raft"],
    ["INSERT INTO s VALUES (load_extension('x'))", "load_extension"]
  ])("%s", (sql, name) => {
    const one = new OneDatabase()
    one.run("CREATE TABLE s (n)")
    assert.include(String(summarize(one.run(sql)[0])), name)
    assert.strictEqual(one.value("SELECT count(*) FROM s"), 0)
  })
})

it("a column may have the name of a forbidden table", () => {
  const results = new OneDatabase().run("CREATE TABLE t (dbstat)", "UPDATE t SET dbstat = 1")
  assert.deepStrictEqual(results.map(summarize), [[[]], [[]]])
})

it("a query cannot read a memory address through fts3_tokenizer", () => {
  assert.include(new OneDatabase().value("SELECT fts3_tokenizer('simple')"), "fts3_tokenizer")
})

it.each(["", " ; ", "-- only a comment", "\0SELECT 1"])(
  "SQL without a statement fails without stopping the node: %j",
  (sql) => {
    assert.include(String(summarize(new OneDatabase().run(sql)[0])), "has no statement")
  }
)

describe("a transaction's write is applied even if it resembles a read", () => {
  it.each([
    ["WITH explain AS (SELECT 7 AS n) INSERT INTO t SELECT n FROM explain", "SELECT n FROM t"],
    ["WITH a AS (SELECT 1), \"values\" (n) AS (SELECT 7) INSERT INTO t SELECT n FROM \"values\"", "SELECT n FROM t"],
    ["PRAGMA user_version(7)", "PRAGMA user_version"],
    ["PRAGMA main.user_version = 7", "PRAGMA user_version"]
  ])("%s", (write, read) => {
    const one = new OneDatabase()
    one.run("CREATE TABLE t (n)")
    const { command, execute } = one.begin()
    assert.deepStrictEqual(execute(write), { rows: [] })
    one.apply(command())
    assert.strictEqual(one.value(read), 7)
  })
})

it("ANALYZE in an abandoned transaction does not change query plans", () => {
  const one = new OneDatabase()
  one.run(
    "CREATE TABLE t (a, b)",
    "CREATE INDEX good ON t (b)",
    "CREATE INDEX bad ON t (a)",
    "INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000) SELECT i % 3, i FROM n",
    "CREATE TABLE other (n)",
    "ANALYZE other"
  )
  const plan = () => JSON.stringify(one.read("EXPLAIN QUERY PLAN SELECT * FROM t WHERE a = 1 AND b = 1"))
  assert.include(plan(), "bad")
  one.begin().execute("ANALYZE")
  assert.include(plan(), "bad")
  one.run("ANALYZE")
  assert.include(plan(), "good")
})

describe("large statements", () => {
  it("support a 4 MiB parameter, 32,766 parameters, and 1 MB of SQL", () => {
    const one = new OneDatabase()
    one.run("CREATE TABLE t (n)")
    const many = Array.from({ length: 32_766 }, (_, n) => n)
    const results = one.apply(
      command(request("INSERT INTO t VALUES (?)", new Uint8Array(4 * 1024 * 1024))),
      command(request(`INSERT INTO t VALUES ${many.map(() => "(?)").join()}`, ...many)),
      command(request(`INSERT INTO t VALUES ('${"x".repeat(1_000_000)}')`))
    )
    assert.deepStrictEqual(results.map(summarize), [[[]], [[]], [[]]])
    assert.strictEqual(one.value("SELECT count(*) FROM t"), 32_768)
  })
})

it("a conflict is detected in a very large result", () => {
  const one = new OneDatabase()
  const rowCount = Seeds.amount(100_000, 1_000_000)
  const count = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${rowCount}) SELECT i FROM n`
  one.run("CREATE TABLE t (n)", `INSERT INTO t ${count}`)
  const { command, execute } = one.begin()
  const seen = execute("SELECT n FROM t")
  assert.strictEqual("rows" in seen && seen.rows.length, rowCount)
  execute("INSERT INTO t VALUES (0)")
  one.run("UPDATE t SET n = -1 WHERE n = 50000")
  assert.strictEqual(summarize(one.apply(command())[0]), "conflict")
})
