/** A commit has the same ID whether a member has cached its transaction or the client has resent it. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { forward, proxy } from "../../../proxy.ts"
import { clientOf, serve } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"

it.live.each(["1", "last_insert_rowid()", "changes()"])(
  "a transaction that ends by inserting %s commits once if the response is lost",
  (value) =>
    Effect.gen(function*() {
      const member = yield* Effect.tap(startMember(), (sql) => sql`CREATE TABLE t (n)`)
      const url = yield* serve(member)
      let commits = 0
      const lossy = yield* proxy((body, tag) =>
        forward(url, body).then((bytes) => tag === "CommitOnce" && ++commits === 1 ? undefined : bytes)
      )
      const sql = yield* clientOf({ urls: [lossy], requestTimeout: 30_000 })
      yield* sql.withTransaction(
        sql.unsafe(`INSERT INTO t VALUES (0); INSERT INTO t VALUES (0)`).pipe(
          Effect.andThen(sql.unsafe(`INSERT INTO t VALUES (${value})`))
        )
      )
      assert.lengthOf(yield* member`SELECT n FROM t`, 3)
    }).pipe(Effect.scoped)
)
