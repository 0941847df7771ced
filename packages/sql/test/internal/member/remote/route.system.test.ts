import * as Sql from "@effect-raft/sql"
import { assert, it } from "@effect/vitest"
import { Cause, Effect, Logger } from "effect"
import { inspect } from "node:util"
import { secondCopy } from "../../../../../../test/fixtures/secondCopy.ts"
import { orBusy } from "../../../../src/internal/member/localErrors.ts"
import { members } from "../../../../src/internal/member/remote/route.ts"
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

const thrown = new Error("the row of ada@example.com is damaged")
const fail = (): never => {
  throw thrown
}

it.live.each([
  { name: "a defect", read: Effect.die(thrown), allows: () => true },
  { name: "a local error", read: orBusy(Effect.die(thrown)), allows: () => true },
  { name: "the policy", read: Effect.never, allows: fail }
])("only the log has the exception of $name", ({ allows, read }) =>
  Effect.gen(function*() {
    const healthy = yield* startMember({ file: ":memory:" })
    const member = members.get(healthy)
    assert(member !== undefined)
    const damaged = Object.create(healthy)
    members.set(damaged, { ...member, backend: { ...member.backend, read: () => read } })
    const logged: Array<string> = []
    const logger = Logger.make(({ cause }) => void logged.push(Cause.pretty(cause)))
    const url = yield* Effect.provide(serve(damaged, { allows }), Logger.layer([logger]))
    const sql = yield* clientOf({ urls: [url], requestTimeout: 500 })
    const error = yield* Effect.flip(sql`SELECT 1`)
    assert.notInclude(inspect(error, { depth: 10 }), "ada@")
    assert.include(logged.join(), thrown.message)
  }))
