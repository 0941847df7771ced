/** Connections to equal databases must choose the same query plans, because plans decide the unspecified row order. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { ReadConnections } from "../../../../src/internal/sqlite/readers/readConnections.ts"
import { FileStore } from "../../../../src/internal/sqlite/stores/fileStore.ts"
import { dumpOfFile } from "../../../dump.ts"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"
import { ThreeDatabases } from "../../../ThreeDatabases.ts"

const setup = [
  "CREATE TABLE a (id INTEGER PRIMARY KEY, n, m, at)",
  "CREATE TABLE z (y)",
  "CREATE INDEX day ON a (at)",
  "CREATE INDEX i ON a (n)",
  "WITH RECURSIVE s (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 12) INSERT INTO a SELECT i, i % 5, i % 3, i FROM s",
  "INSERT INTO z SELECT n FROM a",
  "ANALYZE"
]

const explains = [
  "SELECT * FROM a WHERE n > 3 AND id > 2 LIMIT 2",
  "SELECT * FROM a WHERE n = 3 AND m = 4",
  "SELECT * FROM a WHERE n > 3 AND m > 4",
  "SELECT * FROM a JOIN z ON a.n = z.y",
  "SELECT * FROM z JOIN a ON a.id = z.y AND a.n = 3"
].map((sql) => `EXPLAIN QUERY PLAN ${sql}`)

const drop = ["DROP INDEX i", "CREATE INDEX j ON a (m)", "DROP INDEX j"]
const shrink = "DELETE FROM a WHERE id > 1"
const batch = (one: OneDatabase, ...statements: ReadonlyArray<string>) =>
  one.apply(command(...statements.map((sql) => request(sql))))
const attempt = (one: OneDatabase, ...statements: ReadonlyArray<string>) => {
  const { execute } = one.begin()
  for (const sql of statements) execute(sql)
}

const ways: Readonly<Record<string, (one: OneDatabase) => unknown>> = {
  "an index is dropped": (one) => one.run(...drop),
  "an index is dropped in a transaction": (one) => batch(one, ...drop),
  "an index is dropped in the transaction that first creates statistics": (one) => {
    one.run("DROP TABLE sqlite_stat1")
    batch(one, "DROP INDEX i", "ANALYZE", "CREATE INDEX j ON a (m)", "DROP INDEX j")
  },
  "a transaction that drops an index is abandoned": (one) => attempt(one, ...drop),
  "statistics are recomputed": (one) => one.run(shrink, "ANALYZE"),
  "a transaction with ANALYZE is abandoned": (one) => attempt(one, shrink, "ANALYZE"),
  "a transaction with ANALYZE fails": (one) => batch(one, shrink, "ANALYZE", "SELECT nonsense"),
  "ANALYZE is rolled back to a savepoint": (one) =>
    batch(one, "SAVEPOINT s", shrink, "ANALYZE", "ROLLBACK TO s", "RELEASE s"),
  "a statement rolls back a transaction with ANALYZE": (one) =>
    attempt(one, shrink, "ANALYZE", "INSERT OR ROLLBACK INTO a (id) VALUES (1)"),
  "an application writes statistics": (one) => one.run("UPDATE sqlite_stat1 SET stat = '1000000 1'"),
  "an application writes statistics twice": (one) => {
    for (const rows of [10, 1_000_000]) one.apply(command(request("UPDATE sqlite_stat1 SET stat = ?", `${rows} 1`)))
  },
  "a transaction that writes statistics is abandoned": (one) =>
    attempt(one, "UPDATE sqlite_stat1 SET stat = '1000000 1'", "CREATE TABLE t (x)"),
  "a trigger writes statistics": (one) =>
    one.run(
      "CREATE TABLE t (x)",
      "CREATE TRIGGER tt AFTER INSERT ON t BEGIN UPDATE sqlite_stat1 SET stat = new.x; END",
      "INSERT INTO t VALUES ('1000000 1')"
    ),
  "the statistics are deleted": (one) => one.run(shrink, "ANALYZE", "DELETE FROM sqlite_stat1"),
  "the statistics table is dropped": (one) => one.run(shrink, "ANALYZE", "DROP TABLE sqlite_stat1"),
  "creating an index fails": (one) => one.run(...drop, "CREATE UNIQUE INDEX u ON a (m)")
}

it.effect.each(Object.entries(ways))(
  "all connections choose the same plans after %s",
  ([, change]) =>
    Effect.gen(function*() {
      const file = join(yield* temporaryDirectory, "a.db")
      const one = new OneDatabase(new FileStore(file))
      one.run(...setup)
      const open = () => new DatabaseSync(file, { readOnly: true })
      const [early, late] = [new ReadConnections(open), new ReadConnections(open)]
      const plansOf = (queries: ReadConnections) => explains.map((sql) => queries.read(request(sql), 0))
      plansOf(early)
      change(one)
      const expected = plansOf(late)
      assert.deepStrictEqual(explains.map((sql) => one.read(sql)), expected, "the write connection")
      assert.deepStrictEqual(plansOf(early), expected, "a previously opened connection")
      for (const each of [early, late]) each.close()
      one.database.close()
    }).pipe(Effect.scoped)
)

it("a command gets the same plan in the batch that drops an index and in the next batch", () => {
  const one = new OneDatabase()
  one.run(...setup)
  const together = one.run(...drop, ...explains).slice(drop.length)
  assert.deepStrictEqual(together, one.run(...explains))
})

const triggered = [
  "CREATE TABLE a (n)",
  "CREATE TABLE l (n)",
  "CREATE TRIGGER t AFTER INSERT ON a BEGIN INSERT INTO l VALUES (new.n); END"
]

it("a trigger's tables are reported after a transaction that dropped the trigger is abandoned", () => {
  const one = new OneDatabase()
  one.run(...triggered)
  attempt(one, "DROP TRIGGER t", "INSERT INTO a VALUES (1)")
  assert.deepStrictEqual(one.tablesOf("INSERT INTO a VALUES (1)"), ["a", "l"])
})

it("a trigger's tables are reported after a rollback to a savepoint restores the trigger", () => {
  const one = new OneDatabase()
  one.run(...triggered)
  const insert = "INSERT INTO a VALUES (1)"
  assert.deepStrictEqual(one.tablesOf("SAVEPOINT s", "DROP TRIGGER t", insert, "ROLLBACK TO s", insert), ["a", "l"])
})

it("EXPLAIN is rejected in a transaction, because its output is node-specific", () => {
  const one = new OneDatabase()
  one.run("CREATE TABLE a (n)")
  const { execute } = one.begin()
  assert.property(execute("EXPLAIN SELECT * FROM a"), "rejection")
  assert.property(execute("EXPLAIN QUERY PLAN SELECT * FROM a"), "rows")
  assert.property(one.read("EXPLAIN SELECT * FROM a"), "rows")
})

const tables = (count: number) => Array.from({ length: count }, (_, n) => `table_with_a_long_name_${n}`)

it.effect.each<readonly [string, ReadonlyArray<string>]>([
  ["table page numbers", tables(120).map((name) => `CREATE TABLE ${name} (n)`)],
  ["the order of statistics", [
    ...tables(40).map((name) => `CREATE TABLE ${name} AS SELECT 1 AS n`),
    ...tables(34).map((name) => `DROP TABLE ${name}`),
    "ANALYZE"
  ]],
  ["the order of the table list", [
    ...tables(40).map((name) => `CREATE TABLE ${name} (n)`),
    ...tables(34).map((name) => `DROP TABLE ${name}`),
    "CREATE TABLE names AS SELECT name FROM pragma_table_list"
  ]]
])("a repeatedly restarted node agrees with the others on %s", ([, statements]) =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const databases = new ThreeDatabases(directory)
    for (const sql of statements) {
      databases.propose(command(request(sql)), 0)
      databases.restart(0, 0)
      databases.apply(0, 1)
    }
    databases.finish(() => 0)
    assert.strictEqual(new Set(databases.files.map(dumpOfFile)).size, 1)
  }))
