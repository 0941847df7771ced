/** Large results from a worker process. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Deserializer } from "node:v8"
import { vi } from "vitest"
import { cluster } from "../../runaway.ts"

const count = 60_000
const numbers =
  `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${count}) SELECT i, hex(i) h FROM n`

it.live("a large result arrives whole and in order, and is decoded in small steps", () =>
  Effect.gen(function*() {
    const { sql } = yield* (yield* cluster(["n1"])).start("n1")
    const decoded = vi.spyOn(Deserializer.prototype, "readValue")
    yield* Effect.addFinalizer(() => Effect.sync(() => decoded.mockRestore()))
    const query = sql.unsafe<{ i: number }>(numbers)
    const [alone, small, inTransaction] = yield* Effect.all(
      [query, sql`SELECT 1 AS one`, sql.withTransaction(query)],
      { concurrency: "unbounded" }
    )

    assert.deepStrictEqual(small, [{ one: 1 }])
    for (const rows of [alone, inTransaction]) {
      assert.isTrue(rows.length === count && rows.every(({ i }, at) => i === at + 1))
    }
    const sizes = decoded.mock.results.flatMap(({ value }) => value)
      .map(({ rows, value }) => (rows ?? value?.rows ?? value?.outcome?.rows ?? []).length)
    assert.isBelow(Math.max(...sizes), count / 10)
  }).pipe(Effect.scoped))
