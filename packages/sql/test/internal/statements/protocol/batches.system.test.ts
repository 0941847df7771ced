/** A batch has the same results on a member and on a remote client, which sends it in one request. */
import * as Sql from "@effect-raft/sql"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { SqlClient } from "effect/sql"
import { backends } from "../../../backends.ts"
import { repeatingProxy } from "../../../proxy.ts"
import { clientOf, serve } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"

const repeated = startMember().pipe(
  Effect.flatMap(serve),
  Effect.flatMap(repeatingProxy),
  Effect.flatMap((url) => clientOf({ urls: [url] }))
)

describe.each([...backends, ["a proxy that repeats requests", repeated] as const])("a batch on %s", (_, connect) => {
  it.live("stops at an error, and its transaction keeps the earlier statements", () =>
    Effect.gen(function*() {
      const sql = yield* connect
      yield* sql`CREATE TABLE t (n UNIQUE)`
      const insert = (...values: Array<number>) => sql.batch(values.map((n) => sql`INSERT INTO t VALUES (${n})`))
      const [error] = yield* sql.withTransaction(Effect.all([Effect.flip(insert(1, 2, 1, 3)), insert(4, 5)]))
      assert.match(error.reason._tag, /Unique|Constraint/)
      assert.deepStrictEqual(yield* sql`SELECT n FROM t`.values, [[1], [2], [4], [5]])
      const { reason } = yield* Effect.flip(sql.batch([sql`SELECT 1`, sql`SELECT a`, sql`SELECT b`]))
      assert.include(`${reason.message} ${reason.cause}`, "no such column: a")
    }).pipe(Effect.scoped))

  it.live("returns results that need several responses", () =>
    Effect.gen(function*() {
      const sql = yield* connect
      const sizes = [1, 9_000_000, 2, 3]
      const batch = sql.batch(sizes.map((size) => sql<{ b: Uint8Array }>`SELECT zeroblob(${size}) AS b`))
      const inView = Effect.provideService(Sql.readOnly(batch), SqlClient.SqlClient, sql)
      for (const results of yield* Effect.all([batch, inView, sql.withTransaction(batch)])) {
        assert.deepStrictEqual(results.map(([row]) => row?.b.length), sizes)
      }
    }).pipe(Effect.scoped))
})

it.live("a route authorizes every statement of a batch", () =>
  Effect.gen(function*() {
    const member = yield* startMember()
    yield* member`CREATE TABLE t (n)`
    const sql = yield* clientOf({ urls: [yield* serve(member, { allows: ["read", "change"] })] })
    const error = yield* sql.withTransaction(Effect.flip(sql.batch([sql`INSERT INTO t VALUES (1)`, sql`DROP TABLE t`])))
    assert.include(`${error.message} ${error.reason.cause}`, "does not allow: DROP TABLE t")
    assert.deepStrictEqual(yield* member`SELECT n FROM t`.values, [[1]])
  }).pipe(Effect.scoped))
