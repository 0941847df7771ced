/** The outcome hash, the hash of written rows, and the comparison of all rows. */
import { assert, it } from "@effect/vitest"
import type { DatabaseSync } from "node:sqlite"
import { MemoryStore } from "../../../../src/internal/sqlite/stores/memoryStore.ts"
import { command, OneDatabase, request, summarize } from "../../../OneDatabase.ts"

/** A database with 1000 rows per table. `modify` changes it behind the log, where no sample looks. */
const open = (version: 1 | 2 = 2) => {
  let connection: DatabaseSync | undefined
  class ObservedStore extends MemoryStore {
    override open(): DatabaseSync {
      return connection = super.open()
    }
  }
  const one = new OneDatabase(new ObservedStore(), version)
  const numbers = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) SELECT i, 0 FROM n"
  one.run(
    "CREATE TABLE t (id INTEGER PRIMARY KEY, n CHECK (n < 10))",
    "CREATE TABLE plain (id, n)",
    "CREATE TABLE keyed (id PRIMARY KEY, n) WITHOUT ROWID",
    "CREATE TABLE queue (n)",
    "CREATE TRIGGER copies AFTER INSERT ON queue BEGIN UPDATE plain SET n = (SELECT n FROM t WHERE id = 500); END",
    ...["t", "plain", "keyed"].map((table) => `INSERT INTO ${table} ${numbers}`)
  )
  return { one, modify: (sql: string) => connection!.exec(sql) }
}

/** Whether a database in which one value was modified has another hash after `apply`. An unmodified one must not. */
const isNoticed = (apply: (one: OneDatabase) => unknown, modification = "UPDATE t SET n = 5 WHERE id = 500") => {
  const all = [open(), open(), open()] as const
  all[2].modify(modification)
  const [first, second, third] = all.map(({ one }) => (apply(one), one.database.outcomeHash()))
  assert.strictEqual(second, first)
  return third !== first
}

it.each([
  ["a result", "UPDATE t SET n = n WHERE id = 500 RETURNING n"],
  ["the number of changed rows", "UPDATE t SET n = 0 WHERE n = 5"],
  ["an error", "UPDATE t SET n = n * 2 WHERE id = 500"]
])("a difference in %s remains in the hash after later commands", (_, sql) => {
  assert.isTrue(isNoticed((one) => one.run(sql, "DELETE FROM queue")))
})

it.each([
  "INSERT INTO plain SELECT 0, n FROM t WHERE id = 500",
  "UPDATE plain SET n = (SELECT n FROM t WHERE id = 500) WHERE id = 300",
  "UPDATE KEYED SET n = (SELECT n FROM t WHERE id = 500) WHERE id = 300",
  "DELETE FROM plain WHERE id = 300 + (SELECT n FROM t WHERE id = 500)",
  "INSERT INTO queue VALUES (1)",
  "CREATE TABLE copy AS SELECT n FROM t WHERE id = 500"
])("only a checked command reveals that it wrote other rows: %s", (sql) => {
  const apply = (isChecked: boolean) => (one: OneDatabase) =>
    assert.deepStrictEqual(summarize(one.apply({ ...command(request(sql)), isChecked })[0]), [[]])
  assert.deepStrictEqual([isNoticed(apply(false)), isNoticed(apply(true))], [false, true])
})

it.each([
  "UPDATE t SET n = 0.0 WHERE id = 500",
  "UPDATE plain SET n = '0' WHERE id = 500",
  "DELETE FROM keyed WHERE id = 500"
])("verify finds a difference in any row: %s", (modification) => {
  assert.isTrue(isNoticed((one) => one.apply({ kind: "verify" }), modification))
})

it("a database is unverified from a checked command until the next verify", () => {
  const { one } = open()
  const checked = { ...command(request("INSERT OR ROLLBACK INTO t VALUES (1, 1)")), isChecked: true }
  const seen = [command(), checked, command(), { kind: "verify" } as const]
    .map((each) => (one.apply(each), one.database.isUnverified()))
  assert.deepStrictEqual(seen, [false, true, true, false])
})

it("a version 1 database has no outcome hash, so it compares equal with older versions", () => {
  assert.strictEqual(open(1).one.database.outcomeHash(), "")
})

it.each([
  [
    "the bytes of a string, which Node versions convert differently",
    "CAST(x'ff' AS TEXT)",
    "CAST(x'fe' AS TEXT)",
    true
  ],
  ["the size of a large value", "zeroblob(20000)", "zeroblob(20001)", true],
  ["not the content of a large value", "printf('%20000d', 1)", "printf('%20000d', 2)", false]
])("a sample adds to the hash %s", (_, first, second, differs) => {
  const [left, right] = [first, second].map((value) => {
    const { modify, one } = open()
    modify(`INSERT INTO queue VALUES (${value})`)
    // The tenth command after this is in the next second.
    for (let n = 0; n < 11; n++) one.apply(command())
    return one.database.outcomeHash()
  })
  assert.strictEqual(left !== right, differs)
})
