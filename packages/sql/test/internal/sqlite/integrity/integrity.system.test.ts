/** Integrity checks that an application runs as queries. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { startMember } from "../../../singleMember.ts"

it.live("an FTS5 index that has changed since the last search passes the check", () =>
  Effect.gen(function*() {
    const sql = yield* startMember({ file: `${yield* temporaryDirectory}/app.db` })
    yield* sql`CREATE VIRTUAL TABLE s USING fts5 (x)`
    for (const check of ["PRAGMA integrity_check", "PRAGMA Quick_Check(s)", "SELECT * FROM pragma_integrity_check"]) {
      yield* sql`SELECT * FROM s('a')`
      yield* sql`INSERT INTO s VALUES ('a')`
      assert.deepStrictEqual(yield* sql.unsafe(check).values, [["ok"]])
    }
  }).pipe(Effect.scoped))
