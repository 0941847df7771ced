/** SQL strings on a file, where queries and writes use different connections. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { startMember } from "../../../singleMember.ts"

it.live("queries on a file see each acknowledged schema change", () =>
  Effect.gen(function*() {
    const sql = yield* startMember({ file: join(yield* temporaryDirectory, "app.db") })
    yield* sql`CREATE TABLE t (a); CREATE TABLE u (b); INSERT INTO t VALUES (1)`
    yield* sql`SELECT * FROM t`
    yield* sql`CREATE INDEX i ON t (a)`
    assert.lengthOf(yield* sql`PRAGMA index_list(t)`, 1)
    yield* sql`ALTER TABLE t ADD COLUMN b DEFAULT 2`
    yield* sql`SELECT * FROM t JOIN u USING (b)`
    assert.deepStrictEqual(yield* sql`SELECT * FROM t`, [{ a: 1, b: 2 }])
  }))
