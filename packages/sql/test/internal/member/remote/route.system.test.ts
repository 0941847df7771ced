import * as Sql from "@effect-raft/sql"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { secondCopy } from "../../../../../../test/fixtures/secondCopy.ts"
import { clientOf, serve } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"

it.live("the route of another copy of the package serves a member's transactions", () =>
  Effect.gen(function*() {
    const member = yield* startMember({ file: ":memory:" })
    yield* member`CREATE TABLE t (n)`
    const url = yield* serve(member, {}, secondCopy<typeof Sql>("sql/src/index.ts").route)
    const sql = yield* clientOf({ urls: [url] })
    yield* sql.withTransaction(Effect.andThen(sql`INSERT INTO t VALUES (1)`, sql`UPDATE t SET n = n + 1`))
    assert.deepStrictEqual(yield* member`SELECT n FROM t`.values, [[2]])
  }))

it.live("the route does not start without `allows`", () =>
  Effect.gen(function*() {
    const member = yield* startMember({ file: ":memory:" })
    const exit = yield* Effect.exit(serve(member, {}, (path) => Sql.route(path, undefined as never)))
    assert.include(String(exit), "the Sql.route /sql needs `allows`: list what clients may use")
  }))

it.live("a caller without a policy may do nothing", () =>
  Effect.gen(function*() {
    const member = yield* startMember({ file: ":memory:" })
    const sql = yield* clientOf({ urls: [yield* serve(member, { allows: Effect.undefined })] })
    for (const statement of ["SELECT 1", "CREATE TABLE t (n)", "SAVEPOINT a"]) {
      const error = yield* Effect.flip(sql.withTransaction(sql.unsafe(statement)))
      assert.include(error.message, "the route does not allow", statement)
    }
  }))
