/** `Sql.StatementTimeout` on a member and over HTTP, and the outcome of a write that outlasts it in the log. */
import * as Sql from "@effect-raft/sql"
import { assert, it } from "@effect/vitest"
import { Cause, type Duration, Effect, Exit, Fiber, Layer } from "effect"
import { MemoryNetwork, Operator } from "effect-raft"
import { vi } from "vitest"
import { eventually } from "../../../../../test/fixtures/eventually.ts"
import { SlowApply } from "../../../src/internal/member/replica/slowApply.ts"
import { encodeV2, timeoutOf, withTimeout } from "../../../src/internal/statements/protocol/commandCodec.ts"
import { command, request } from "../../OneDatabase.ts"
import { clientOf, serve } from "../../route.ts"
import { cluster, endless, reasonOf, startAlone } from "../../runaway.ts"

const within = (timeout: Duration.Input) => Effect.provideService(Sql.StatementTimeout, timeout)

it.live(
  "a timeout of zero or less is a defect for every kind of statement, and writes nothing",
  () =>
    Effect.gen(function*() {
      const member = yield* startAlone()
      yield* member.sql`CREATE TABLE t (n)`
      for (const sql of [member.sql, yield* clientOf({ urls: [yield* serve(member.sql)], requestTimeout: 30_000 })]) {
        const insert = sql`INSERT INTO t VALUES (${1})`
        // From now on, the statement is logged without a trial.
        yield* insert
        for (const statement of [
          sql`SELECT 1`,
          insert,
          sql.withTransaction(insert),
          sql.withTransaction(within(9)(insert))
        ]) {
          for (const timeout of [0, -1]) {
            const exit = yield* Effect.exit(within(timeout)(statement))
            assert.instanceOf(Exit.isFailure(exit) && Cause.squash(exit.cause), RangeError)
          }
        }
      }
      assert.lengthOf(yield* member.sql`SELECT n FROM t`, 2)
    }).pipe(Effect.scoped)
)

it.live("over HTTP, a query runs until its own timeout, even past requestTimeout", () =>
  Effect.gen(function*() {
    const member = yield* startAlone({ statementTimeout: 500 })
    yield* member.sql`SELECT 1`
    const sql = yield* clientOf({ urls: [yield* serve(member.sql)], requestTimeout: 1500 })
    const error = yield* Effect.flip(within(2000)(sql.unsafe(endless)))
    assert.strictEqual(error.reason._tag, "StatementTimeoutError")
    assert.include(error.message, "after 2000 ms")
  }).pipe(Effect.scoped))

it.live("a route limits the timeout that a client can request", () =>
  Effect.gen(function*() {
    const member = yield* startAlone({ statementTimeout: 200 })
    const cases: ReadonlyArray<[Sql.RouteOptions, requested: number | undefined, effective: number]> = [
      [{ allows: ["read"] }, 5000, 200],
      [{ allows: ["read"] }, 100, 100],
      [{ allows: ["read"], maxStatementTimeout: 300 }, 5000, 300],
      [{ allows: ["read"], maxStatementTimeout: "100 millis" }, undefined, 100],
      [{ allows: ["read"], maxStatementTimeout: Infinity }, 300, 300]
    ]
    for (const [options, requested, effective] of cases) {
      const sql = yield* clientOf({ urls: [yield* serve(member.sql, options)], requestTimeout: 30_000 })
      const error = yield* Effect.flip(Effect.provideService(sql.unsafe(endless), Sql.StatementTimeout, requested))
      assert.include(error.message, `after ${effective} ms`)
    }
  }).pipe(Effect.scoped))

it.live(
  "a write that got stuck is not reported as committed, and its SQL is tried from then on",
  () =>
    Effect.gen(function*() {
      const { members, network, start } = yield* cluster(["n1"], { statementTimeout: "1 second" })
      const { raft, sql } = yield* start("n1")
      yield* sql`CREATE TABLE t (n)`
      // The plan is bounded, but the search takes quadratic time.
      const search = (size: number) => sql`INSERT INTO t SELECT instr(a || a, a || 'b') FROM texts WHERE size = ${size}`
      yield* sql`CREATE TABLE texts (size INTEGER PRIMARY KEY, a)`
      yield* sql`INSERT INTO texts VALUES (1, 'a'), (2e6, printf('%.*c', 2e6, 'a'))`
      const prove = Effect.replicateEffect(search(1), 3)
      yield* prove
      const error = yield* Effect.flip(search(2e6))
      assert.strictEqual(error.reason._tag, "ConnectionError")
      assert.include(error.message, "still applying entry")
      const transport = yield* Layer.build(Layer.provide(MemoryNetwork.layerTransport, network))
      const operator = yield* Effect.provideContext(Operator.connect({ members, responseTimeout: 20_000 }), transport)
      yield* operator.node("n1").skipEntry!(Number(/entry (\d+)/.exec(error.message)?.[1]))
      yield* eventually("the alarm has ended", raft.status, {
        until: ({ alarms }) => alarms.length === 0,
        every: 50
      })
      yield* prove
      assert.strictEqual(yield* reasonOf(search(2e6)), "StatementTimeoutError")
      assert.lengthOf(yield* sql`SELECT n FROM t`, 6)
    }).pipe(Effect.scoped)
)

it.live("a write within its own timeout fails no request that has a shorter one", () =>
  Effect.gen(function*() {
    const { members, network, start } = yield* cluster(["n1"], { statementTimeout: "2 seconds" })
    const { raft, sql } = yield* start("n1")
    yield* sql`CREATE TABLE t (n)`
    const slow = withTimeout(encodeV2(command(request(`INSERT INTO t ${endless}`))), 300_000)
    yield* Effect.forkChild(Effect.exit(raft.propose(slow)))
    const stuck = Effect.map(raft.status, ({ alarms }) => /entry (\d+) is stuck/.exec(JSON.stringify(alarms))?.[1])
    const index = yield* eventually("the entry is stuck", stuck, { until: (each) => each !== undefined, every: 50 })
    const requests = [sql`SELECT count(*) FROM t`, sql`INSERT INTO t VALUES (1)`]
    const waiting = yield* Effect.forEach(requests, (each) => Effect.forkChild(within(900)(each)))
    const transport = yield* Layer.build(Layer.provide(MemoryNetwork.layerTransport, network))
    const operator = yield* Effect.provideContext(Operator.connect({ members, responseTimeout: 20_000 }), transport)
    yield* operator.node("n1").skipEntry!(Number(index))
    yield* Fiber.joinAll(waiting)
  }).pipe(Effect.scoped))

it.live("a write, a transaction and VACUUM log their timeout", () =>
  Effect.gen(function*() {
    const applies = vi.spyOn(SlowApply.prototype, "beforeApply")
    yield* Effect.addFinalizer(() => Effect.sync(() => applies.mockRestore()))
    const member = yield* startAlone()
    yield* member.sql`CREATE TABLE t (n)`
    for (const sql of [member.sql, yield* clientOf({ urls: [yield* serve(member.sql)], requestTimeout: 30_000 })]) {
      const insert = sql`INSERT INTO t VALUES (1)`
      yield* within("5 minutes")(Effect.all([insert, sql.withTransaction(insert), sql`VACUUM`]))
    }
    const logged = applies.mock.calls.flatMap(([commands]) => commands.map(({ payload }) => timeoutOf(payload)))
    assert.deepStrictEqual(logged.filter((millis) => millis > 0), Array.from({ length: 6 }, () => 300_000))
  }).pipe(Effect.scoped))
