/** Statements that never end or that crash SQLite, on a file-backed member with real worker processes. */
import * as Sql from "@effect-raft/sql"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { crashBusyWorkers } from "../../crashBusyWorkers.ts"
import { clientOf, serve } from "../../route.ts"
import { endless, endlessIf, reasonOf, startAlone } from "../../runaway.ts"

it.live("a statement that never ends times out on every path, and the next statement is answered", () =>
  Effect.gen(function*() {
    const { sql, provide } = yield* startAlone({ statementTimeout: "300 millis" })
    yield* sql`CREATE TABLE t (n)`
    const query = sql.unsafe(endless)
    const paths = [
      query,
      Stream.runDrain(query.stream),
      provide(Sql.readOnly(query)),
      sql.withTransaction(Effect.andThen(sql`INSERT INTO t VALUES (1)`, query))
    ]
    for (const path of paths) {
      assert.strictEqual(yield* reasonOf(path), "StatementTimeoutError")
      assert.deepStrictEqual(yield* sql`SELECT * FROM t`, [])
    }
  }).pipe(Effect.scoped))

it.live("interruption cancels statements, and other transactions and queries continue", () =>
  Effect.gen(function*() {
    const { sql } = yield* startAlone({ statementTimeout: Number.POSITIVE_INFINITY })
    yield* sql`CREATE TABLE t (n)`
    const abandon = Effect.timeoutOption(sql.unsafe(endless), 300)
    yield* sql.withTransaction(Effect.gen(function*() {
      yield* sql`INSERT INTO t VALUES (1)`
      yield* abandon
      yield* sql`INSERT INTO t SELECT n + 1 FROM t`
    }))
    for (let count = 0; count < 5; count++) yield* abandon
    assert.deepStrictEqual(yield* sql`SELECT n FROM t`.values, [[1], [2]])
  }).pipe(Effect.scoped))

it.live("queries that share a batch with an endless query are answered while it runs", () =>
  Effect.gen(function*() {
    const { sql } = yield* startAlone({ statementTimeout: Number.POSITIVE_INFINITY })
    const query = (isEndless: number) => sql.unsafe(endlessIf("?"), [isEndless]).values
    for (let count = 0; count < 20; count++) yield* query(0)
    const [before, , after] = yield* Effect.forEach([0, 1, 0], (each) => Effect.forkChild(query(each)))
    assert.deepStrictEqual([yield* Fiber.join(before!), yield* Fiber.join(after!)], [[[1]], [[1]]])
  }).pipe(Effect.scoped))

it.live("cancelling the writer under load loses no command, reply or open transaction", () =>
  Effect.gen(function*() {
    const { sql } = yield* startAlone()
    yield* sql`CREATE TABLE t (n)`
    const cancelled = Effect.provideService(sql.withTransaction(sql.unsafe(endless)), Sql.StatementTimeout, 50)
    const cancelling = yield* Effect.forkChild(Effect.replicateEffect(reasonOf(cancelled), 2))
    let count = 0
    const insert = Effect.suspend(() => {
      const n = ++count
      return Effect.map(sql`INSERT INTO t VALUES (${n}) RETURNING n`, (rows) => assert.deepStrictEqual(rows, [{ n }]))
    })
    const load = Effect.repeat(insert, { until: () => cancelling.pollUnsafe() !== undefined })
    const open = sql.withTransaction(
      Effect.all([sql`INSERT INTO t VALUES (-1)`, Fiber.await(cancelling), sql`INSERT INTO t VALUES (-2)`])
    )
    yield* Effect.all([open, load, load, load], { concurrency: "unbounded" })
    assert.deepStrictEqual(yield* sql`SELECT count(*), count(DISTINCT n) FROM t`.values, [[count + 2, count + 2]])
  }).pipe(Effect.scoped))

it.live("a statement that crashes SQLite fails, and statements sent with it succeed", () =>
  Effect.gen(function*() {
    const { sql } = yield* startAlone({ statementTimeout: Number.POSITIVE_INFINITY })
    yield* crashBusyWorkers
    for (const isTransaction of [false, true]) {
      const run = <A, E>(effect: Effect.Effect<A, E>) => isTransaction ? sql.withTransaction(effect) : effect
      const [before, error, after] = yield* Effect.all(
        [run(sql`SELECT 1`.values), Effect.flip(run(sql.unsafe(endless))), run(sql`SELECT 2`.values)],
        { concurrency: "unbounded" }
      )
      assert.deepStrictEqual([before, error.reason._tag, after], [[[1]], "UnknownError", [[2]]])
    }
  }).pipe(Effect.scoped))

it.live("an endless write times out in its trial on every path, and is not logged", () =>
  Effect.gen(function*() {
    const { raft, sql } = yield* startAlone()
    const remote = yield* clientOf({ urls: [yield* serve(sql)], requestTimeout: 30_000 })
    yield* sql`CREATE TABLE t (n)`
    const insert = `INSERT INTO t ${endlessIf("?")}`
    // That a statement has been fast must not exempt it from trials.
    yield* Effect.replicateEffect(sql.unsafe(insert, [0]), 3)
    const paths = [
      sql.unsafe(insert, [1]),
      sql.batch([sql`INSERT INTO t VALUES (1)`, sql.unsafe(endless)]),
      remote.unsafe(`CREATE TABLE u AS ${endless}`)
    ]
    for (const path of paths) {
      assert.strictEqual(
        yield* reasonOf(Effect.provideService(path, Sql.StatementTimeout, 200)),
        "StatementTimeoutError"
      )
    }
    yield* crashBusyWorkers
    const crashing = Effect.provideService(sql.unsafe(insert, [1]), Sql.StatementTimeout, 600_000)
    assert.strictEqual(yield* reasonOf(crashing), "UnknownError")
    assert.deepStrictEqual(yield* sql`SELECT count(*) FROM t`.values, [[3]])
    assert.deepStrictEqual((yield* raft.status).alarms, [])
  }).pipe(Effect.scoped))

it.live("a proven write is tried again after a schema change", () =>
  Effect.gen(function*() {
    const { sql } = yield* startAlone()
    yield* sql`CREATE TABLE t (n)`
    const insert = sql`INSERT INTO t VALUES (1)`
    yield* insert
    yield* sql.unsafe(`CREATE TRIGGER slow AFTER INSERT ON t BEGIN SELECT * FROM (${endless}); END`)
    assert.strictEqual(
      yield* reasonOf(Effect.provideService(insert, Sql.StatementTimeout, 200)),
      "StatementTimeoutError"
    )
  }).pipe(Effect.scoped))

it.live("a client that disconnects cancels its statement", () =>
  Effect.gen(function*() {
    const { sql } = yield* startAlone({ statementTimeout: Number.POSITIVE_INFINITY })
    const remote = yield* clientOf({ urls: [yield* serve(sql)], requestTimeout: 30_000 })
    yield* sql`CREATE TABLE t (n)`
    const query = remote.unsafe(endless)
    for (const path of [remote.withTransaction(query), remote.unsafe(`INSERT INTO t ${endless}`)]) {
      yield* Effect.timeoutOption(path, 500)
      yield* sql`INSERT INTO t VALUES (1)`
    }
    yield* Effect.timeoutOption(Effect.all([query, query, query, query], { concurrency: 4 }), 1500)
    assert.deepStrictEqual(yield* sql`SELECT count(*) FROM t`.values, [[2]])
  }).pipe(Effect.scoped))
