/** Statements that never end or that crash SQLite, on a file-backed member with real worker processes. */
import * as Sql from "@effect-raft/sql"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { crashing, endless, endlessIf, reasonOf, startAlone } from "./runaway.ts"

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
    const { sql } = yield* startAlone()
    for (const run of [<A, E>(effect: Effect.Effect<A, E>) => effect, sql.withTransaction]) {
      const [before, error, after] = yield* Effect.all(
        [run(sql`SELECT 1`.values), Effect.flip(run(sql.unsafe(crashing))), run(sql`SELECT 2`.values)],
        { concurrency: "unbounded" }
      )
      assert.deepStrictEqual([before, error.reason._tag, after], [[[1]], "UnknownError", [[2]]])
    }
  }).pipe(Effect.scoped))
