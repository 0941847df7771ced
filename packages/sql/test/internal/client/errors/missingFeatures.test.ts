import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { SqlClient } from "effect/sql"

const cases = [
  ["DELETE FROM t LIMIT 1", /Use a subquery/],
  ["update t set a = 1 returning a order by a limit 1", /Use a subquery/],
  [`INSERT INTO t VALUES ("text")`, /double quotes only as names/],
  [`CREATE TABLE u (a DEFAULT ("text"))`, /double quotes only as names/],
  ["SELECT a REGEXP 'x' FROM t", /LIKE or GLOB/],
  ["SELECT soundex(a) FROM t", /in the application/]
] as const

it.effect("an error names the remedy for what Node's SQLite lacks, in a transaction too", () =>
  Effect.gen(function*() {
    const sql = yield* SqlClient.SqlClient
    yield* sql`CREATE TABLE t (a)`
    for (const [text, remedy] of cases) {
      assert.match((yield* Effect.flip(sql.unsafe(text))).message, remedy)
      assert.match((yield* Effect.flip(sql.withTransaction(sql.unsafe(text)))).message, remedy)
    }
  }).pipe(Effect.provide(RaftNode.layerMemory([Sql.service()]))))
