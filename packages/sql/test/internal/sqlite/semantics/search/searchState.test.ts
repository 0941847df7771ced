/** The per-connection state of FTS5 must not reach the log. */
import { assert, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { Executor } from "../../../../../src/internal/sqlite/database/executor.ts"
import { OpenTransaction } from "../../../../../src/internal/statements/openTransaction.ts"
import { command, OneDatabase, request } from "../../../../OneDatabase.ts"

const schema = [
  "CREATE TABLE o (x)",
  "CREATE TABLE blocks (id INTEGER PRIMARY KEY, block BLOB)",
  "CREATE TABLE fires (x)",
  "CREATE VIRTUAL TABLE n USING fts5(a, locale=1)",
  "CREATE VIRTUAL TABLE old USING fts4(a)",
  "CREATE VIEW v AS SELECT n AS id, a FROM n",
  "INSERT INTO n VALUES ('hello')"
]

/** An older version may have accepted this trigger. */
const copies = "CREATE TRIGGER copies AFTER INSERT ON fires BEGIN INSERT INTO o SELECT n FROM n; END"

const execute = (sql: string, ...params: ReadonlyArray<string>) => {
  const one = new OneDatabase(undefined, 2)
  one.run(...schema, copies)
  const before = one.begin().execute(sql, ...params)
  one.upgrade(4)
  assert.deepStrictEqual(one.begin().execute(sql, ...params), before)
  return before
}

it.each<[string, ...Array<string>]>([
  ["INSERT INTO o SELECT N FROM n"],
  ["; SELECT id FROM v"],
  ["CREATE TRIGGER g AFTER INSERT ON fires BEGIN INSERT INTO o SELECT N FROM N; END"],
  ["CREATE TRIGGER g AFTER UPDATE OF block ON blocks BEGIN INSERT INTO o SELECT id FROM v; END"],
  ["CREATE TRIGGER g BEFORE DELETE ON fires BEGIN INSERT INTO o SELECT block FROM n_data; END"],
  ["SELECT DISTINCT n FROM n ORDER BY 1"],
  ["SELECT DISTINCT bm25(n), n FROM n('hello') ORDER BY 1, 2"],
  ["SELECT a FROM n GROUP BY n"],
  ["SELECT n FROM n ORDER BY a"],
  ...["n", "a, n", "-n", "1 - n", "n - 1", "1 < n", "n < 1", "~n", "abs(n)", "sum(n)", "n IN o", "(SELECT n)"].map(
    (value): [string] => [`SELECT ${value} FROM n('hello') GROUP BY bm25(n)`]
  ),
  ["SELECT a FROM n GROUP BY a HAVING n > count(*)"],
  ["CREATE TABLE c AS SELECT n FROM n('*reads')"],
  ["UPDATE n SET a = n"],
  ["INSERT INTO o SELECT bm25(a) FROM n('hello')"],
  ["SELECT bm25(n), snippet(rowid, 0, '', '', '', 3) FROM n('hello')"],
  ["SELECT a FROM n('hello') WHERE rowid = 1 AND bm25(rowid) < 0"],
  ["DELETE FROM n WHERE n % 2"],
  ["SELECT abs(n), bm25(n) FROM n('hello')"],
  ["SELECT highlight(n, 0, n, '') FROM n('hello')"],
  ["SELECT bm25(n) FROM n('*id')"],
  ["SELECT bm25(n) FROM n(?)", "*id"],
  ["INSERT INTO o SELECT block FROM n_data"],
  ["INSERT INTO blocks SELECT * FROM n_data"],
  ["SELECT count(*) FROM n_data NATURAL JOIN blocks"],
  ["INSERT INTO n VALUES (hex(fts5_locale('en', 'a')))"],
  ["INSERT INTO n VALUES (CAST(fts5_locale('en', 'a') AS TEXT))"],
  ["INSERT INTO n VALUES (fts5_locale('en', 'a') || '')"],
  ["INSERT INTO n VALUES (fts5_locale('en', 'a')) RETURNING a"],
  ["INSERT INTO old VALUES (fts5_locale('en', 'a'))"],
  ["SELECT rank FROM n('a', fts5_locale('en', 'a'))"],
  ["CREATE TABLE c (x DEFAULT (fts5_locale('en', 'a')))"],
  ["INSERT INTO o VALUES (fts5_locale('en', 'a'))"]
])("rejects %s", (sql, ...params) => {
  assert.include(JSON.stringify(execute(sql, ...params)), "different on each node")
  const script = command(...schema.map((each) => request(each)), request(sql, ...params))
  assert.property(new OneDatabase().database.trial(script), "rejection")
})

it.each([
  "INSERT INTO o SELECT highlight(n, 0, upper(a), '') FROM n WHERE n MATCH 'hello' ORDER BY bm25(n, 2)",
  "SELECT *, rank, snippet(n, 0, '', '', '', 3) FROM n('hello') ORDER BY rank",
  "SELECT row_number() OVER (ORDER BY bm25(n)) FROM n WHERE n = 'hello'",
  "SELECT a FROM n WHERE n MATCH 'hello' OR n MATCH 'bye'",
  "SELECT a, count(*) FROM o LEFT JOIN n ON n MATCH x GROUP BY a",
  "SELECT a FROM v WHERE id MATCH 'hello'",
  "UPDATE n SET a = 'bye' WHERE n MATCH 'hello'",
  "UPDATE n SET a = x FROM o",
  "DELETE FROM n WHERE n MATCH 'hello'",
  "INSERT INTO n (n) VALUES ('rebuild')",
  "SELECT snippet(old), bm25(n), bm25(n, 2) FROM old, n('hello') WHERE old MATCH 'a'",
  "SELECT old, offsets(old) FROM old",
  "SELECT count(*), sum(length(block)) FROM n_data",
  "INSERT INTO n VALUES (fts5_locale('en', 'a')), (fts5_locale('de', 'b'))",
  "INSERT INTO n (rowid, a) SELECT rowid, fts5_locale('en', x) FROM o",
  "INSERT INTO n (a, rowid) VALUES (fts5_locale('en', 'a'), 7), (fts5_locale('de', 'b'), 8)",
  "UPDATE n SET a = fts5_locale('en', a)",
  "SELECT a FROM n WHERE n MATCH fts5_locale('en', 'hello') ORDER BY rank",
  "WITH hits AS MATERIALIZED (SELECT bm25(n) AS score FROM n('hello')) SELECT DISTINCT score FROM hits ORDER BY 1",
  "SELECT DISTINCT bm25(n) FROM n('hello') ORDER BY 1 LIMIT 3",
  "SELECT DISTINCT a, highlight(n, 0, '', '') FROM n('hello') ORDER BY 1, 2",
  "INSERT INTO o SELECT DISTINCT round(bm25(n), 2) FROM n('hello') ORDER BY 1 DESC",
  "SELECT DISTINCT bm25(n), x FROM n JOIN o ON o.rowid = n.rowid WHERE n MATCH 'hello' ORDER BY 1, 2",
  "SELECT bm25(n), count(*) FROM n('hello') GROUP BY 1",
  "CREATE TRIGGER g AFTER UPDATE ON o BEGIN UPDATE n SET a = new.x WHERE n MATCH old.x; END",
  "DROP TABLE n"
])("accepts %s", (sql) => assert.property(execute(sql), "rows"))

it("apply rejects a write that fires an existing trigger, or whose view has changed since its trial", () => {
  const write = "INSERT INTO fires VALUES (1)"
  assert.include(JSON.stringify(execute(write)), "different on each node")
  const one = new OneDatabase(undefined, 2)
  one.run(...schema, copies, "CREATE VIEW w AS SELECT 1")
  one.upgrade(4)
  const copy = "INSERT INTO o SELECT * FROM w"
  assert.notProperty(one.database.trial(command(request(copy))), "rejection")
  one.run("DROP VIEW w", "CREATE VIEW w AS SELECT n FROM n")
  for (const result of one.run(write, copy)) assert.include(JSON.stringify(result), "different on each node")
})

it("the error of a computed debug query has no cursor ID", () => {
  const one = new OneDatabase(undefined, 4)
  one.run(...schema)
  const run = () => one.run("INSERT INTO o SELECT bm25(n) FROM n('*' || 'id')")
  assert.deepStrictEqual(run(), run())
})

it.each([
  "INSERT INTO blocks VALUES (1, 1), (1, 1)",
  "SELECT json('x')",
  "INSERT INTO o VALUES (changes())",
  "INSERT INTO o VALUES (total_changes())",
  "CREATE TABLE c AS SELECT 1"
])(
  "the check of %s does not disturb changes()",
  (sql) => {
    const run = (...setup: ReadonlyArray<string>) => {
      const one = new OneDatabase(undefined, 2)
      one.run(...setup)
      const transaction = one.begin()
      return ["INSERT INTO o VALUES (7), (8)", sql, "SELECT x, changes() FROM o"].map((each) =>
        transaction.execute(each)
      )
    }
    assert.deepStrictEqual(run(...schema), run(...schema.slice(0, 2)))
  }
)

it.each([
  ["VIRTUAL TABLE n USING fts5(a, locale=1)", "rows"],
  ["TABLE n (a)", "rejection"]
])("a trigger that passes fts5_locale() to a %s gives %s", (table, expected) => {
  const transaction = new OneDatabase(undefined, 2).begin()
  const trigger = "TRIGGER copies AFTER INSERT ON o BEGIN INSERT INTO n VALUES (fts5_locale('en', new.x)); END"
  for (const each of ["TABLE o (x)", trigger, table]) assert.property(transaction.execute(`CREATE ${each}`), "rows")
  assert.property(transaction.execute("INSERT INTO o VALUES ('a')"), expected)
})

it("a constraint error does not make its transaction replay", () => {
  const database = new DatabaseSync(":memory:")
  let calls = 0
  database.function("counted", () => ++calls)
  database.exec(schema.join(";"))
  const executor = new Executor(database)
  const transaction = new OpenTransaction({ steps: [], base: 0, ignoresForeignKeys: false })
  for (const value of ["counted()", "2", "3"]) {
    executor.optimistic.execute(transaction, request(`INSERT INTO blocks VALUES (1, ${value})`))
  }
  assert.strictEqual(calls, 1)
})
