/** Tables at the largest row ID, where SQLite reports a full disk or picks row IDs at random. */
import { assert, describe, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { largestRowId } from "../../../../src/internal/sqlite/catalog.ts"
import { Executor } from "../../../../src/internal/sqlite/database/executor.ts"
import { runTrial } from "../../../../src/internal/sqlite/database/trial.ts"
import { encodeV2 } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { command, OneDatabase, request, summarize } from "../../../OneDatabase.ts"

describe.each([1, 2, 4] as const)(
  "at format version %i, an exhausted AUTOINCREMENT is the caller's error",
  (version) => {
    const next = request("INSERT INTO t VALUES (NULL)")
    it.each([
      ["an insert in the same batch", [request("INSERT INTO t VALUES (?)", largestRowId), next]],
      ["an update of the key", [next, request("UPDATE t SET id = ?", largestRowId), next]],
      ["an update of the counter", [next, request("UPDATE sqlite_sequence SET seq = ?", largestRowId), next]],
      ["a parameter of the same statement", [request("INSERT INTO t VALUES (?), (5), (NULL)", largestRowId)]],
      ["a computed key", [request("INSERT INTO t VALUES (~(1 << 63)), (5), (NULL)")]],
      ["a computed key below the limit", [
        next,
        request("REPLACE INTO t VALUES (~(1 << 63) - 1), (NULL), (5), (NULL)")
      ]],
      ["a computed key in a new table", [
        request("CREATE TABLE u (id INTEGER PRIMARY KEY AUTOINCREMENT, n NOT NULL)"),
        request("INSERT OR IGNORE INTO u VALUES (~(1 << 63), NULL), (NULL, 1)")
      ]],
      ["a literal of the same statement", [request(`INSERT INTO t VALUES (${largestRowId}), (5), (NULL)`)]]
    ])("after %s", (_, steps) => {
      const one = new OneDatabase(undefined, version)
      one.run("CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT)")
      assert.include(summarize(one.apply(command(...steps))[0]), "maximum row id")
      assert.include(summarize(one.apply(...steps.map((step) => command(step))).at(-1)), "maximum row id")
    })
  }
)

it.each([
  "REPLACE INTO t (n) VALUES (1)",
  "INSERT INTO t (n) VALUES (2)",
  "INSERT INTO t (n) VALUES (2), (1)",
  "INSERT INTO t (n) VALUES (2) RETURNING id"
])("a transaction sees no random row ID after %s", (sql) => {
  const run = () => {
    const one = new OneDatabase(undefined, 2)
    one.run("CREATE TABLE t (id INTEGER PRIMARY KEY, n UNIQUE)", `INSERT INTO t VALUES (${largestRowId}, 1)`)
    const { execute } = one.begin()
    return [execute(sql), execute("SELECT quote(id), quote(last_insert_rowid()) FROM t")]
  }
  assert.deepStrictEqual(run(), run())
})

/** Runs `sql` in a transaction after two inserts. Returns its error, the rows and the counters as one string. */
const traceOf = (sql: string, ...setup: ReadonlyArray<string>): string => {
  const one = new OneDatabase(undefined, 2)
  one.run("CREATE TABLE t (id INTEGER PRIMARY KEY, n UNIQUE, m)", ...setup)
  const { execute } = one.begin()
  execute("INSERT INTO t VALUES (3, 3, 0), (4, 4, 0)")
  const state = "SELECT format('%s last %d changes %d', group_concat(id || ':' || m), last_insert_rowid(), changes())"
  return JSON.stringify([execute(sql), execute(`${state} AS state FROM t`)])
}

it.each([
  ["REPLACE INTO t VALUES (7, 1, last_insert_rowid() || changes())", /,7:42 last 7 changes 1/],
  ["INSERT INTO t VALUES (7, 7, changes())", /maximum row id.* last 7 changes 1/],
  ["INSERT INTO t VALUES (7, 7, json('x' || changes()))", /malformed JSON.* last 4 changes 0/],
  ["INSERT INTO t (n) VALUES (2), (1)", /UNIQUE.* changes 0/]
])("beside the largest row ID, version 2 keeps its released outcome of %s", (sql, expected) => {
  assert.match(traceOf(sql, `INSERT INTO t VALUES (${largestRowId}, 1, 0)`), expected)
})

it.each([
  [`REPLACE INTO t VALUES (${largestRowId}, 1, 0), (NULL, 1, 0)`, "INSERT INTO t VALUES (1 << 60, 9, 0)"],
  ["REPLACE INTO t VALUES (~(1 << 63), 1, 0), (NULL, 1, 0), (5, 5, 0)", "SELECT 1"],
  ["INSERT INTO t VALUES (~(1 << 63), 1, 0), (NULL, 2, 0), (5, 1, 0)", "SELECT 1"],
  ["INSERT INTO t VALUES (~(1 << 63), 1, 0), (NULL, 2, 0), (5, 1, 0) ON CONFLICT DO UPDATE SET id = 5", "SELECT 1"],
  [
    "INSERT INTO t VALUES (~(1 << 63), 1, 0), (NULL, 2, 0)",
    "CREATE TRIGGER prune AFTER INSERT ON t BEGIN DELETE FROM t WHERE n = new.n - 1; END"
  ]
])("no random row ID remains if the largest one comes and goes in %s", (sql, setup) => {
  assert.strictEqual(traceOf(sql, setup), traceOf(sql, setup))
})

it("a table's first large row ID does not disturb a counter in a default", () => {
  const one = new OneDatabase(undefined, 2)
  one.run("CREATE TABLE t (id INTEGER PRIMARY KEY, n DEFAULT (last_insert_rowid() || changes()))")
  const steps = ["INSERT INTO t (id) VALUES (4)", "DELETE FROM t WHERE 0", "REPLACE INTO t (id) VALUES (1 << 40)"]
  one.apply(command(...steps.map((sql) => request(sql))))
  assert.strictEqual(one.value("SELECT n FROM t WHERE id > 4"), "40")
  assert.strictEqual(one.value("SELECT count(*) FROM effect_raft"), 1)
})

it.each([
  "INSERT INTO t VALUES (1 << 3, 1), (NULL, zeroblob(1e6))",
  `INSERT INTO t (n) VALUES (${largestRowId}), (zeroblob(1e6))`
])("a full disk stays a node-local error in %s", (sql) => {
  const database = new DatabaseSync(":memory:")
  database.exec("CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, n); PRAGMA max_page_count = 50")
  const insert = command(request(sql))
  const entry = { command: insert, bytes: encodeV2(insert), term: 1, index: 1, now: 0 }
  const executor = new Executor(database)
  assert.throws(() => runTrial(executor, database, insert), /disk is full/)
  assert.throws(() => executor.apply([entry]), /disk is full/)
})

it.each([`${largestRowId}`, "~(1 << 63)"])("a transaction does not report the key %s as a full disk", (key) => {
  const one = new OneDatabase(undefined, 2)
  one.run("CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT)")
  assert.include(JSON.stringify(one.begin().execute(`INSERT INTO t VALUES (${key}), (5), (NULL)`)), "maximum row id")
  assert.property(one.begin().execute(`INSERT INTO t VALUES (${key})`), "rows")
})

const largeTable = ["CREATE TABLE t (id INTEGER PRIMARY KEY, n UNIQUE)", "INSERT INTO t VALUES (1 << 60, 9)"]

it("no random row ID remains if generated row IDs reach the largest one, which is then replaced", () => {
  const run = () =>
    traceOf("REPLACE INTO t (n, m) VALUES (1, 0), (2, 0), (1, 0)", `INSERT INTO t VALUES (${largestRowId - 1n}, 9, 0)`)
  assert.strictEqual(run(), run())
})

it.each([
  ["INSERT INTO t VALUES (~(1 << 63) - 1, 1), (NULL, 2), (NULL, 3)"],
  ["REPLACE INTO t VALUES (1, 1) UNION ALL VALUES (~(1 << 63), 1), (NULL, 1)"],
  ["REPLACE INTO o VALUES (~(1 << 63), 1), (NULL, 1)", "CREATE TABLE o (g AS (1), id INTEGER PRIMARY KEY, n UNIQUE)"],
  ["INSERT INTO t VALUES (nullif(random() & 1, 0), 1)", "UPDATE t SET id = ~(1 << 63)"],
  [
    "INSERT INTO t VALUES ((SELECT 1 FROM t WHERE n = 9), 1)",
    "UPDATE t SET id = ~(1 << 63)",
    "CREATE TRIGGER after INSERT ON t BEGIN UPDATE t SET n = 8; END"
  ],
  ["INSERT OR ROLLBACK INTO t VALUES (~(1 << 63), 1), (NULL, 2), (3, 2)"],
  ["INSERT INTO t VALUES (~(1 << 63), 1), (NULL, 9) ON CONFLICT DO UPDATE SET n = excluded.id"],
  ["INSERT INTO o VALUES (~(1 << 63)), (NULL)", "CREATE TABLE o (id INTEGER PRIMARY KEY CHECK (id % 2))"],
  [
    "DROP TABLE p",
    "CREATE TABLE p (id PRIMARY KEY)",
    "CREATE TABLE c (p REFERENCES p ON DELETE CASCADE)",
    "INSERT INTO p VALUES (1)",
    "INSERT INTO c VALUES (1)",
    "CREATE TRIGGER g AFTER DELETE ON c BEGIN INSERT INTO t VALUES (~(1 << 63), 1), (NULL, 2); END"
  ],
  ["REPLACE INTO main.T (n, ID) VALUES (1, 9_223_372_036_854_775_807), (1, NULL)"],
  ["INSERT INTO t VALUES (~(1 << 63), 1), (NULL, 2), (5, 1) ON CONFLICT DO UPDATE SET id = 5"],
  [
    "INSERT INTO t SELECT ~(1 << 63), 1 UNION ALL SELECT NULL, 2",
    "CREATE TRIGGER prune AFTER INSERT ON t BEGIN DELETE FROM t WHERE n = new.n - 1; END"
  ],
  [
    "INSERT INTO o VALUES (63)",
    "CREATE TABLE o (x)",
    `CREATE TRIGGER leaks AFTER INSERT ON o BEGIN
      INSERT INTO t VALUES (~(1 << new.x), 1), (NULL, 2); UPDATE o SET x = last_insert_rowid(); DELETE FROM t; END`
  ]
])("apply rejects the random row ID of %s", (sql, ...setup) => {
  const one = new OneDatabase(undefined, 4)
  one.run(...largeTable, ...setup)
  assert.include(summarize(one.run(sql)[0]), "maximum row id")
  assert.strictEqual(one.value("SELECT group_concat(n) FROM t"), "9")
})

it.each([
  "REPLACE INTO t VALUES (1, 1)",
  "REPLACE INTO t (n) VALUES (1), (2)",
  "INSERT INTO t VALUES (1, 1), (2, 2) ON CONFLICT DO UPDATE SET n = n + 1"
])("%s needs only one trial", (sql) => {
  const one = new OneDatabase(undefined, 2)
  one.run(...largeTable)
  assert.deepStrictEqual(one.database.trial(command(request(sql))), [sql])
})

const throughTrigger = (module: string, key: string) => [
  `CREATE VIRTUAL TABLE v USING ${module}`,
  `INSERT INTO v (${key}, a, b) VALUES (1 << 60, 0, 0)`,
  `CREATE TRIGGER fills AFTER INSERT ON t BEGIN
    INSERT INTO v (${key}, a, b) VALUES (~(1 << new.n), 1, 1); INSERT INTO v (a, b) VALUES (2, 2);
    DELETE FROM v WHERE a = 1; END`
]

it.each([
  [
    "CREATE TRIGGER up BEFORE INSERT ON t BEGIN UPDATE t SET id = ~(1 << new.n) WHERE n = 9; END",
    "CREATE TRIGGER down AFTER INSERT ON t BEGIN UPDATE t SET id = 1 << 60 WHERE n = 9; END"
  ],
  throughTrigger("fts5 (a, b)", "rowid"),
  throughTrigger("fts4 (a, b)", "docid"),
  throughTrigger("rtree (id, a, b)", "id")
])("apply rejects the random row ID of a single insert after %s", (...setup) => {
  const one = new OneDatabase(undefined, 4)
  one.run(...largeTable, ...setup)
  const insert = (bits: number) =>
    summarize(one.apply(command(request("INSERT OR IGNORE INTO t (n) VALUES (?)", bits)))[0])
  assert.deepStrictEqual(insert(3), [[]])
  assert.include(insert(63), "maximum row id")
  assert.deepStrictEqual(insert(4), [[]])
})

const shape = "'[[0,0],[1,0],[1,1],[0,0]]'"

it.each([
  ["rtree (Id, a, b)", "id, b", "5", "ID = nullif(a, 1)"],
  ["rtree_i32 (id, a, b, +c)", "id, b", "5", "id = NULL"],
  ["geopoly (a)", "rowid, _shape", shape, `rowid = NULL, _shape = ${shape}`],
  ["fts4 (a, b)", "docid, b", "5", "rowid = NULL, docid = NULL"]
])("apply rejects the random row ID of an update of %s", (module, columns, value, assignment) => {
  const one = new OneDatabase(undefined, 4)
  const insert = (id: bigint, a: number) => `INSERT INTO v (${columns}, a) VALUES (${id}, ${value}, ${a})`
  const update = `UPDATE OR IGNORE v SET ${assignment} WHERE a = 1`
  const setup = [
    `CREATE VIRTUAL TABLE v USING ${module}`,
    "CREATE TABLE t (n)",
    `CREATE TRIGGER g AFTER INSERT ON t BEGIN ${update}; END`
  ]
  for (const result of one.run(...setup, insert(1n, 1), update, insert(largestRowId, 2), insert(-2n, 3))) {
    assert.property(result, "resultSets")
  }
  for (const result of one.run(update, "INSERT INTO t VALUES (1)")) assert.include(summarize(result), "maximum row id")
})

it("explicit row IDs are accepted beside the largest one", () => {
  const one = new OneDatabase(undefined, 4)
  const results = one.run(
    ...largeTable,
    "CREATE TRIGGER g BEFORE INSERT ON t WHEN new.n < 0 BEGIN SELECT RAISE(ABORT, 'negative'); END",
    `REPLACE INTO t VALUES (NULL, 1), (${largestRowId}, 2), (-2, 3), (0, 4)`,
    "INSERT OR IGNORE INTO t VALUES (0, 5), ('6', 6), (7.0, 7)"
  )
  for (const result of results) assert.property(result, "resultSets")
})

it.each([
  "UPDATE t SET n = 2",
  "REPLACE INTO t VALUES (1, 1)",
  "REPLACE INTO t (n, id) VALUES (1 + 1, ?), (2, NULL), (3, -3) RETURNING n",
  "INSERT INTO t VALUES (1, 1), (2, 2)"
])("%s needs no temporary triggers, also with the usual trigger of a full-text index", (sql) => {
  const one = new OneDatabase(undefined, 4)
  one.run(...largeTable, "CREATE VIRTUAL TABLE v USING fts5 (n)")
  one.run(`CREATE TRIGGER sync AFTER UPDATE ON t BEGIN
    DELETE FROM v WHERE rowid = old.id; INSERT INTO v (rowid, n) VALUES (new.id, new.n); END`)
  assert.property(one.run(sql)[0], "resultSets")
  assert.strictEqual(one.value("PRAGMA temp.schema_version"), 0)
})

it.each([largestRowId, ` +0${largestRowId}`])("apply rejects a random row ID after the parameter %s", (id) => {
  const one = new OneDatabase(undefined, 4)
  one.run(...largeTable)
  const [result] = one.apply(command(request("REPLACE INTO t VALUES (?, 1), (NULL, 1)", id)))
  assert.include(summarize(result), "maximum row id")
})

it("a row of a VALUES list sees the row ID of the previous row", () => {
  const one = new OneDatabase(undefined, 4)
  const insert = request("REPLACE INTO t VALUES (?, 'a'), (NULL, last_insert_rowid())", 7)
  one.apply(command(request("CREATE TABLE t (id INTEGER PRIMARY KEY, n UNIQUE)"), insert))
  assert.strictEqual(one.value("SELECT n FROM t WHERE id = 8"), 7)
})

it.each([
  ["INSERT INTO sqlite_sequence (rowid, name, seq) VALUES (~(1 << 63), 'x', 1)"],
  ["UPDATE sqlite_sequence SET oid = ~(1 << 63)"],
  ["DELETE FROM t", "CREATE TRIGGER g DELETE ON t BEGIN INSERT INTO SQLITE_STAT1 ('OID') VALUES (~(1 << 63)); END"]
])("apply rejects a row ID for one of SQLite's own tables in %s", (sql, ...setup) => {
  const one = new OneDatabase(undefined, 4)
  one.run("CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT)", "ANALYZE", ...setup)
  assert.include(summarize(one.run(sql)[0]), "cannot be set")
  assert.property(one.run("INSERT INTO sqlite_sequence (name, seq) VALUES ('t', 5)")[0], "resultSets")
})

it("a write has the same outcome if a checked command has compiled it first", () => {
  const [cached, fresh] = [true, false].map((isChecked) => {
    const one = new OneDatabase(undefined, 4)
    one.run(...largeTable)
    const insert = (id: bigint) => command(request("INSERT OR IGNORE INTO t VALUES (NULL, 9), (?, NULL)", id))
    one.apply({ ...insert(1n), isChecked })
    return one.apply(insert(largestRowId))
  })
  assert.deepStrictEqual(cached, fresh)
})
