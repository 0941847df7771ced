/** The upgrade from format version 1, with generated columns and `CHECK` constraints that call changed functions. */
import { assert, it } from "@effect/vitest"
import { command, OneDatabase, request, summarize } from "./OneDatabase.ts"

const inVersion1 = (...statements: ReadonlyArray<string>): OneDatabase => {
  const one = new OneDatabase()
  for (const sql of statements) assert.isArray(summarize(one.run(sql)[0]), sql)
  return one
}

const tableWith = (columns: string, options = ""): OneDatabase =>
  inVersion1(
    `CREATE TABLE t (id INTEGER PRIMARY KEY, d, word, ${columns}) ${options}`,
    "INSERT INTO t (id, d, word) VALUES (1, '1970-01-01 02:00', NULL), (2, '1970-01-01 00:30', 'now')"
  )

const hours = "h REAL AS (unixepoch(d) / 3600)"

it.each([
  [hours, "column \"h\""],
  [`${hours} STORED`, "column \"h\""],
  [`${hours}, CHECK (d > CURRENT_TIMESTAMP OR CURRENT_DATE > '2000'), CHECK (CURRENT_DATE > '2000')`, "column \"h\""],
  [`${hours}, speed AS (1 / h) NOT NULL ON CONFLICT IGNORE`, "NOT NULL constraint failed: t.speed"],
  ["k TEXT AS (\"UnixEpoch\"(d)) UNIQUE", "column \"k\""],
  ["s AS (unixepoch(d)) STORED, h AS (s / 3600) STORED", "column \"h\""],
  ["s AS (unixepoch(d)) STORED CHECK (s / 3600 > 0)", "CHECK (s / 3600 > 0)"],
  ["CHECK (unixepoch(t.d) / 3600 > 0)", "would violate CHECK"],
  ["g AS (log(2, d))", "column \"g\""],
  ["g AS (pow(1, id * 1e999))", "column \"g\""],
  ["g AS (strftime(id, d))", "column \"g\""],
  ["g AS (date(word)) STORED", "non-deterministic use of date()"]
])("%s keeps version 1 until the rows are deleted", (columns, reason) => {
  for (const options of ["", "WITHOUT ROWID"]) {
    const one = tableWith(columns, options)
    const before = one.read("SELECT * FROM t")
    assert.include(summarize(one.upgrade(4)), reason)
    assert.include(summarize(one.upgrade(4)), reason)
    one.version = 1
    assert.isArray(summarize(one.run("UPDATE t SET d = d")[0]))
    assert.deepStrictEqual(one.read("SELECT * FROM t"), before)
    one.run("DELETE FROM t")
    assert.strictEqual(one.database.format().version, 1)
    one.upgrade(4)
    assert.strictEqual(one.database.format().version, 4)
  }
})

it.each([
  "made DEFAULT (unixepoch() / 7)",
  "s AS (unixepoch(d)) UNIQUE",
  "s INTEGER AS (unixepoch(d)) STORED, h AS (s / 3600)",
  "h AS (unixepoch(d) / 3600.0), b AS (CAST(date(d) AS BLOB)), p AS (pow(id, 2))",
  "parent DEFAULT 1 REFERENCES t, large DEFAULT 1e300, empty NOT NULL DEFAULT x'', CHECK (unixepoch(d) > rowid)"
])("%s is upgraded and keeps its values", (columns) => {
  const one = tableWith(columns)
  const before = one.read("SELECT * FROM t")
  assert.deepStrictEqual(summarize(one.upgrade(4)), [])
  assert.isArray(summarize(one.run("UPDATE t SET d = d")[0]))
  assert.deepStrictEqual(one.read("SELECT * FROM t"), before)
  assert.strictEqual(one.value("PRAGMA integrity_check"), "ok")
})

it("a row with an empty blob is checked", () => {
  assert.include(summarize(tableWith(`b NOT NULL DEFAULT x'', ${hours}`).upgrade(4)), "column \"h\"")
})

it("a foreign key whose type would change keeps version 1", () => {
  const one = inVersion1(
    "CREATE TABLE parent (k TEXT PRIMARY KEY)",
    "CREATE TABLE child (d, k AS (unixepoch(d)) REFERENCES parent)",
    "INSERT INTO parent VALUES (unixepoch('2020-01-01'))",
    "INSERT INTO child VALUES ('2020-01-01')"
  )
  assert.include(summarize(one.upgrade(4)), "rowid 1 in the table \"child\"")
})

it("a table that is recreated with a cast to REAL is upgraded and keeps its values", () => {
  const one = tableWith(`${hours} STORED`)
  one.run("CREATE TABLE child (id REFERENCES t ON DELETE CASCADE)", "INSERT INTO child VALUES (2)")
  assert.include(summarize(one.upgrade(4)), "rowid 2")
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

it.each([2, 3] as const)("a logged upgrade to version %i replays without the check", (version) => {
  const one = tableWith(hours)
  assert.deepStrictEqual(summarize(one.upgrade(version)), [])
  assert.deepStrictEqual(summarize(one.upgrade(4)), [])
})
