/** `sql.reactive` over `Sql.layerHttp`. */
import type * as Sql from "@effect-raft/sql"
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Queue, Scope, Stream } from "effect"
import type { SqlClient } from "effect/sql"
import { createServer } from "node:http"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import * as Failover from "../../../../src/internal/client/remote/failover.ts"
import { clientOf, serve, urlOf } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"

const start = Effect.fnUntraced(function*(allows: Sql.RouteOptions["allows"], file = ":memory:") {
  const member = yield* startMember({ file })
  yield* member`CREATE TABLE t AS SELECT 0 AS n; CREATE TABLE other (n)`
  const urls = [yield* serve(member, { allows })]
  const poll = (changesAfter = "") =>
    Effect.map(Failover.make({ urls }).send({ _tag: "CatchUp", options: {}, changesAfter }, []), ({ head }) => {
      assert(head._tag === "Done")
      return head
    })
  return { member, urls, poll }
})

const valueOf = (sql: SqlClient.SqlClient) => Effect.map(sql<{ n: number }>`SELECT n FROM t`, ([row]) => row?.n)

it.live("a query reruns after a write to its table, and the client polls only while it has a query", () =>
  Effect.gen(function*() {
    const { member, urls } = yield* start(["read"])
    let requests = 0
    const sql = yield* clientOf({ urls, headers: Effect.sync(() => ({ request: String(++requests) })) })
    yield* valueOf(sql)
    assert.strictEqual(requests, 1)
    yield* Effect.scoped(Effect.gen(function*() {
      const results = yield* sql.reactiveMailbox(["T"], valueOf(sql))
      assert.strictEqual(yield* Queue.take(results), 0)
      yield* member`UPDATE t SET n = 1`
      assert.strictEqual(yield* Effect.timeout(Queue.take(results), "10 seconds"), 1)
    }))
    const before = requests
    yield* Effect.sleep(1100)
    assert.strictEqual(requests, before)
  }))

it.live("a poll names only the tables that have changed", () =>
  Effect.gen(function*() {
    const { member, poll } = yield* start(["read"], join(yield* temporaryDirectory, "app.db"))
    const cursor = (yield* poll()).changes?.cursor
    assert.deepStrictEqual((yield* poll(cursor)).changes?.tables, [])
    yield* member`INSERT INTO other VALUES (1)`
    yield* member`SELECT * FROM other`
    assert.deepStrictEqual((yield* poll(cursor)).changes?.tables, ["other"])
  }))

it.live("a predicate policy reveals that a table has changed, but not its name", () =>
  Effect.gen(function*() {
    const { member, poll } = yield* start(({ sql }) => sql === "SELECT n FROM t")
    const cursor = (yield* poll()).changes?.cursor
    assert.deepStrictEqual((yield* poll(cursor)).changes?.tables, [])
    yield* member`INSERT INTO other VALUES (1)`
    assert.hasAllKeys((yield* poll(cursor)).changes, ["cursor"])
  }))

it.live("a query fails once its client may no longer read, and that client receives no changes", () =>
  Effect.gen(function*() {
    let allowed: Sql.Allowed = ["read"]
    const { poll, urls } = yield* start(Effect.sync(() => allowed))
    const sql = yield* clientOf({ urls })
    const revoking = Stream.runForEach(sql.reactive(["t"], valueOf(sql)), () => Effect.sync(() => allowed = ["change"]))
    const error = yield* Effect.timeout(Effect.flip(revoking), "10 seconds")
    assert.strictEqual(error.reason._tag, "AuthorizationError")
    assert.hasAllKeys(yield* poll(), ["_tag", "refusal"])
  }))

it.live("a query reruns after its client has failed over", () =>
  Effect.gen(function*() {
    const { member, urls } = yield* start(["read"])
    const first = yield* Scope.fork(yield* Effect.scope)
    // This member has another feed, so the client's cursor means nothing to the member that takes over.
    const lost = yield* Scope.provide(start(["read"]), first)
    const sql = yield* clientOf({ urls: [...lost.urls, ...urls] })
    yield* member`UPDATE t SET n = 1`
    const results = yield* sql.reactiveMailbox(["t"], valueOf(sql))
    assert.strictEqual(yield* Queue.take(results), 0)
    yield* Scope.close(first, Exit.void)
    assert.strictEqual(yield* Effect.timeout(Queue.take(results), "10 seconds"), 1)
  }))

it.live("a query fails once the server rejects the client's headers", () =>
  Effect.gen(function*() {
    const { urls } = yield* start(["read"])
    const expired = createServer((_, response) => void response.writeHead(401).end())
    yield* Effect.acquireRelease(
      Effect.callback<void>((resume) => void expired.listen(0, "127.0.0.1", () => resume(Effect.void))),
      () => Effect.sync(() => expired.close().closeAllConnections())
    )
    const sql = yield* clientOf({ urls })
    // The client reads this array for each request.
    const expire = Effect.sync(() => urls[0] = urlOf(expired))
    const expiring = Stream.runForEach(sql.reactive(["t"], valueOf(sql)), () => expire)
    const error = yield* Effect.timeout(Effect.flip(expiring), "10 seconds")
    assert.include(error.message, "HTTP status 401")
  }))

it.live("a query reports a defect of the client's headers", () =>
  Effect.gen(function*() {
    const { urls } = yield* start(["read"])
    const sql = yield* clientOf({ urls, headers: Effect.die("no token") })
    const exit = yield* Effect.exit(Effect.timeout(Stream.runDrain(sql.reactive(["t"], valueOf(sql))), "10 seconds"))
    assert.include(String(exit), "no token")
  }))
