/** Virtual tables, whose modules run their own statements once per connection. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { largestRowId } from "../../../src/internal/sqlite/catalog.ts"
import { rejectionOf } from "../../../src/internal/sqlite/determinism/errorClassification.ts"
import { ReadConnections } from "../../../src/internal/sqlite/readers/readConnections.ts"
import { FileStore } from "../../../src/internal/sqlite/stores/fileStore.ts"
import { OneDatabase, request, summarize } from "../../OneDatabase.ts"

const modules = [
  ["fts5(text)", "INSERT INTO v VALUES ('some words')", "SELECT count(*) AS n FROM v WHERE v MATCH 'words'"],
  ["FTS5(content, tokenize = porter)", "INSERT INTO v VALUES ('word')", "SELECT count(*) AS n FROM v('words')"],
  ["fts4(text)", "INSERT INTO v VALUES ('some words')", "SELECT count(*) AS n FROM v WHERE v MATCH 'words'"],
  ["rtree(id, low, high)", "INSERT INTO v VALUES (NULL, 1, 2)", "SELECT count(*) AS n FROM v WHERE low < 3"]
] as const

describe.each(modules)("a %s table", (module, write, read) => {
  const create = `CREATE VIRTUAL TABLE v USING ${module}`

  it("is writable regardless of the connection's history", () => {
    const one = new OneDatabase()
    assert.deepStrictEqual(one.run(create, write).map(summarize), [[[]], [[]]])
    assert.strictEqual(one.value(read), 1)
    const { command, execute } = one.begin()
    assert.deepStrictEqual([execute(write), execute(read)], [{ rows: [] }, { rows: [{ n: 2 }] }])
    assert.deepStrictEqual(one.begin().execute(read), { rows: [{ n: 1 }] })
    one.apply(command())
    assert.strictEqual(one.value(read), 2)
  })

  it.effect("is readable from a new connection, including after a schema change", () =>
    Effect.gen(function*() {
      const file = join(yield* temporaryDirectory, "app.db")
      const one = new OneDatabase(new FileStore(file))
      const queries = new ReadConnections(() => new DatabaseSync(file, { readOnly: true }))
      for (const sql of [`${create}`, "CREATE TABLE t (n)", "ANALYZE"]) {
        one.run(sql, "DELETE FROM v", write)
        assert.deepStrictEqual(queries.read(request(read), 0), { rows: [{ n: 1 }] })
        queries.openView(1)
        assert.deepStrictEqual(queries.chunk(1, request(read), 0).outcome, { rows: [{ n: 1 }] })
        queries.release(1)
      }
      queries.close()
      one.database.close()
      const again = new OneDatabase(new FileStore(file))
      assert.deepStrictEqual(again.begin().execute(read), { rows: [{ n: 1 }] })
      assert.include(again.value(write), "cannot write in a read-only query")
      again.database.close()
    }))
})

describe("an application error fails the statement without stopping the node", () => {
  const largest = 2n ** 63n - 1n
  const counted = "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT)"
  const copying = "CREATE TRIGGER copy AFTER INSERT ON t BEGIN INSERT INTO v (rowid, text) VALUES (1, new.text); END"
  it.each<readonly [string, ReadonlyArray<string>, string, string]>([
    ["writing to a shadow table", ["CREATE VIRTUAL TABLE v USING fts5(text)"], "DELETE FROM v_data", "modified"],
    ...["content = t", "c = ''", "content=v_content", "content = '', contentless_unindexed = 1"].map((option) =>
      [
        `writing to a full-text index with ${option}`,
        ["CREATE TABLE t (text)", `CREATE VIRTUAL TABLE v USING fts5(text, more UNINDEXED, ${option})`, copying],
        "INSERT INTO t VALUES ('some words')",
        "without the content option"
      ] as const
    ),
    [
      "a full-text index that does not match its table",
      [
        "CREATE TABLE t AS SELECT 'one' AS text",
        "CREATE VIRTUAL TABLE v USING fts4(text, content=t)",
        "INSERT INTO v (docid, text) VALUES (1, 'another')"
      ],
      "INSERT INTO v (v) VALUES ('integrity-check')",
      "malformed"
    ],
    [
      "modifying an R*Tree while reading it",
      ["CREATE VIRTUAL TABLE v USING rtree(id, low, high)", "INSERT INTO v VALUES (1, 1, 2), (2, 1, 2)"],
      "UPDATE v SET low = (SELECT low FROM v AS o WHERE o.high > v.low) WHERE id = 1",
      "locked"
    ],
    ["running out of row ids", [counted, `INSERT INTO t VALUES (${largest})`], "INSERT INTO t VALUES (NULL)", "row id"],
    [
      "setting the row id sequence to its maximum",
      [counted, `INSERT INTO sqlite_sequence VALUES ('t', '${largest}')`],
      "INSERT INTO t VALUES (NULL)",
      "row id"
    ],
    ["inserting the last row id and one more", [counted], `INSERT INTO t VALUES (${largest}), (NULL)`, "row id"]
  ])("%s", (_, before, sql, expected) => {
    const one = new OneDatabase()
    one.run(...before, "CREATE TABLE other (n)")
    const [, result] = one.run("INSERT INTO other VALUES (1)", sql, "INSERT INTO other VALUES (2)").map(summarize)
    assert.include(result, expected)
    assert.strictEqual(one.value("SELECT sum(n) FROM other"), 3)
  })
})

it("a full-text index is the same for any batch boundaries", () => {
  const [together, alone] = [new OneDatabase(), new OneDatabase()]
  const inserts = Array.from({ length: 5 }, (_, n) => `INSERT INTO v VALUES ('word${n}', changes())`)
  for (const one of [together, alone]) {
    one.run("CREATE VIRTUAL TABLE v USING fts4(a, b)", "INSERT INTO v (v) VALUES ('automerge=2')")
  }
  together.run(...inserts)
  for (const sql of inserts) alone.run(sql)
  for (const sql of ["SELECT * FROM v", "SELECT * FROM v_segdir"]) {
    assert.deepStrictEqual(together.read(sql), alone.read(sql))
  }
})

it("a full disk is a node-local error, even if another table is out of row ids", () => {
  const database = new DatabaseSync(":memory:")
  database.exec(`CREATE TABLE plain (n); CREATE TABLE counted (id INTEGER PRIMARY KEY AUTOINCREMENT);
    INSERT INTO counted VALUES (${largestRowId})`)
  const reject = (errcode: number, table: string) => () =>
    rejectionOf(Object.assign(new Error("failed"), { errcode }), database, {
      denial: undefined,
      changed: new Set([table]),
      mayHaveIndexedClock: () => false,
      isNearRowIdLimit: () => false
    })
  assert.throws(reject(13, "plain"), "failed")
  assert.throws(reject(10, "counted"), "failed")
  assert.include(reject(13, "counted")().message, "row id")
})
