/** The read connections of a reader process. */
import { assert, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { ReadConnections } from "../../../src/internal/sqlite/readers/readConnections.ts"
import { request } from "../../OneDatabase.ts"

it("a chunk can be requested again until the next chunk is requested", () => {
  const queries = new ReadConnections(() => new DatabaseSync(":memory:"))
  queries.openView(1)
  const numbers = () =>
    request("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 11000) SELECT i FROM n")
  const [one, other] = [numbers(), numbers()]
  const first = queries.chunk(1, one, 0)
  assert.strictEqual(queries.chunk(1, one, 0), first)
  assert.strictEqual(queries.chunk(1, other, 0).isLast, false)
  const second = queries.chunk(1, one, 1)
  assert.notDeepEqual(second.outcome, first.outcome)
  const last = queries.chunk(1, one, 2)
  assert.deepStrictEqual([first, second, last].map(({ isLast }) => isLast), [false, false, true])
  assert.strictEqual(queries.chunk(1, one, 2), last)
  const rejected = [queries.chunk(1, one, 1), queries.chunk(1, one, 4), queries.chunk(1, numbers(), 1)]
  // A new query evicts only finished queries.
  queries.chunk(1, numbers(), 0)
  assert.isFalse(queries.chunk(1, other, 1).isLast)
  for (const chunk of [...rejected, queries.chunk(1, one, 2)]) {
    assert.deepStrictEqual(chunk, {
      outcome: { rejection: { errcode: 1, message: "the rows of this query have already been read" } },
      isLast: true
    })
  }
  queries.close()
})

it("queries reopen the database after a restore", () => {
  let opened = 0
  const queries = new ReadConnections(() => {
    const database = new DatabaseSync(":memory:")
    database.exec(`CREATE TABLE t AS SELECT ${opened++} AS n`)
    return database
  })
  for (const generation of [0, 0, 1, 1]) {
    assert.deepStrictEqual(queries.read(request("SELECT n FROM t"), generation), { rows: [{ n: generation }] })
  }
  queries.close()
})
