/** A long transaction releases the savepoint at its start, which no statement may notice. */
import { expect, it } from "@effect/vitest"
import { vi } from "vitest"
import { SqliteConnection } from "../../../../src/internal/sqlite/connection/sqliteConnection.ts"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"

const count = "SELECT count(*) AS n FROM t"
const inserts = (length: number) => Array.from({ length }, () => "INSERT INTO t VALUES (1)")

const setUp = (...schema: ReadonlyArray<string>) => {
  const one = new OneDatabase(undefined, 5)
  one.run("CREATE TABLE t (n)", ...schema)
  return one
}

/** Executes a statement in transaction `id`, on top of the first transaction. */
const follow = (one: OneDatabase, id: number, sql: string) =>
  one.database.execute(id, command(), request(sql), [], { transactions: [[1, undefined]], areHidden: false })

const search = "CREATE VIRTUAL TABLE f USING fts5 (text)"

it.each([
  { releases: 0, name: "is short", statements: [count, ...inserts(4), count] },
  { releases: 1, name: "is long", statements: inserts(12) },
  { releases: 0, name: "has its own savepoint", statements: ["SAVEPOINT a", ...inserts(6)] },
  { releases: 0, name: "may write a virtual table", statements: inserts(6), schema: [search] },
  { releases: 0, name: "creates a virtual table", statements: [search, ...inserts(6)] }
])("a transaction that $name releases $releases savepoints", ({ releases, schema = [], statements }) => {
  const one = setUp(...schema)
  // The writes of an earlier transaction do not count.
  for (const sql of inserts(1)) one.begin().execute(sql)
  using control = vi.spyOn(SqliteConnection.prototype, "control")
  const { execute } = one.begin()
  for (const sql of statements) expect(execute(sql)).toHaveProperty("rows")
  expect(control.mock.calls.filter(([sql]) => sql === "RELEASE effect_raft_trial")).toHaveLength(releases)
})

it.each([
  [6, inserts(6)],
  [0, ["SAVEPOINT a", ...inserts(6), "ROLLBACK TO a"]],
  [6, [...inserts(6), "SAVEPOINT a", ...inserts(6), "ROLLBACK TO a"]],
  [7, [...inserts(6), "SAVEPOINT a", "RELEASE a", ...inserts(1)]]
])("long transaction %# keeps its %i rows to itself", (n, statements) => {
  const one = setUp()
  const long = one.begin()
  for (const sql of statements) expect(long.execute(sql)).toHaveProperty("rows")
  expect(one.begin().execute(count)).toEqual({ rows: [{ n: 0 }] })
  expect(long.execute(count)).toEqual({ rows: [{ n }] })
})

it("the write after the release sees the counters of the write before it", () => {
  const { execute } = setUp().begin()
  for (const sql of inserts(4)) execute(sql)
  expect(execute("INSERT INTO t VALUES (10 * last_insert_rowid() + changes()) RETURNING n")).toEqual({
    rows: [{ n: 41 }]
  })
})

it("transactions on top of a long commit in flight see its rows, and not those of each other", () => {
  const one = setUp()
  const first = one.begin()
  for (const sql of inserts(6)) first.execute(sql)
  for (const id of [2, 3]) {
    for (const sql of inserts(6)) follow(one, id, sql)
    expect(follow(one, id, count)).toMatchObject({ outcome: { rows: [{ n: 12 }] } })
  }
})

it("a transaction cannot roll back to a savepoint that a long commit in flight has left open", () => {
  const one = setUp()
  const first = one.begin()
  for (const sql of [...inserts(6), "SAVEPOINT a", ...inserts(1)]) first.execute(sql)
  expect(follow(one, 2, "ROLLBACK TO a")).toMatchObject({ outcome: { rejection: { message: "no such savepoint: a" } } })
  expect(follow(one, 3, count)).toMatchObject({ outcome: { rows: [{ n: 7 }] } })
})
