/** A function in a column's default is allowed with every SQLite version, and a real call of it stays restricted. */
import { assert, it, vi } from "@effect/vitest"
import { OneDatabase } from "../../../OneDatabase.ts"

const rejectionOf = (...script: ReadonlyArray<string>) =>
  /"message":"(.*?)"/.exec(JSON.stringify(new OneDatabase(undefined, 1).run(...script)))?.[1]

it("a statement may use a table whose default has a restricted function", () => {
  assert.isUndefined(
    rejectionOf(
      "CREATE TABLE t (a, b DEFAULT (sqlite_version()))",
      "INSERT INTO t (a) VALUES (1)",
      "UPDATE t SET a = 2"
    )
  )
})

it("a bulk insert is scanned equally often, however many calls it has", () => {
  const scansOf = (length: number) => {
    const sql = `INSERT INTO t VALUES ${Array.from({ length }, () => "(randomblob(16))").join()}`
    // Each search for a call begins by converting the statement's text.
    using toLowerCase = vi.spyOn(String.prototype, "toLowerCase")
    assert.isUndefined(rejectionOf("CREATE TABLE t (a)", sql))
    return toLowerCase.mock.contexts.filter((text) => text === sql).length
  }
  const few = scansOf(10)
  assert.isAbove(few, 0)
  assert.strictEqual(scansOf(100), few)
})

it.each([
  ["CREATE TABLE t (a DEFAULT (sqlite_version()))", "INSERT INTO t VALUES (\"SQLITE_VERSION\"())"],
  ["CREATE TABLE t (a)", "INSERT INTO t SELECT coalesce($a(/*), sqlite_version())"],
  ["CREATE TABLE t (a)", "INSERT INTO t VALUES (coalesce($a(default((), sqlite_version()))"],
  ["SELECT 1", "CREATE TABLE t AS SELECT coalesce($a(default((), sqlite_version())"],
  ["SELECT 1", "CREATE TABLE t (a DEFAULT (1) CHECK (a <> total_changes()))"],
  [
    "CREATE VIRTUAL TABLE f USING fts4(a, compress=sqlite_compileoption_get, uncompress=trim)",
    "INSERT INTO f VALUES (1)"
  ]
])("after %s, a real call is rejected: %s", (setup, sql) => {
  assert.match(rejectionOf(setup, sql) ?? "", /may return a different result on each node|SQL logic error/)
})
