/** Injects one fault between a member's client, its node and its database thread. */
import * as Sql from "@effect-raft/sql"
import * as RunningClock from "@effect-raft/testing/RunningClock"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Stream } from "effect"
import type { ReadOptions } from "effect-raft/Raft"
import { Reactivity } from "effect/reactivity"
import { Migrator, SqlClient, type SqlError } from "effect/sql"
import * as OneFault from "../../../../../raft/test/fixtures/OneFault.ts"
import * as Client from "../../../../src/internal/client/connection/sqlClient.ts"
import * as LocalBackend from "../../../../src/internal/member/backend/localBackend.ts"
import type { Database } from "../../../../src/internal/sqlite/database/database.ts"
import { decode } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { inThread, type NameIn } from "../../../../src/internal/workers/calls.ts"
import { OneDatabase } from "../../../OneDatabase.ts"

/** A client with a fault injected into the first call of a node method (`tag`) or a database method (`broken`). */
const make = Effect.fnUntraced(function*(
  tag: "propose" | "read" | undefined,
  way: OneFault.Way,
  broken?: NameIn<Database> | "query"
) {
  const one = new OneDatabase()
  one.run("CREATE TABLE t (n)")
  const node = {
    peers: Effect.succeed([]),
    read: () => Effect.void,
    propose: (payload: Uint8Array | string) => Effect.sync(() => one.apply(decode(payload as Uint8Array)!)[0])
  }
  const raft = tag === undefined ? node : OneFault.make(node, tag, way)[0]
  const call = inThread(one.database)
  let left = broken
  const once = <A, E>(name: string, work: Effect.Effect<A, E>) =>
    Effect.suspend(() => {
      if (name !== left) return work
      left = undefined
      return Effect.die(new Error("the disk is full"))
    })
  const faulty: typeof call = (name, ...args) => once(name, call(name, ...args))
  const readers: LocalBackend.Readers = {
    read: (request) => once("query", Effect.sync(() => one.database.read(request))),
    view: once("query", Effect.die("unused"))
  }
  const backend = LocalBackend.make(raft, faulty, readers, { maxCommandBytes: 1000 })
  const sql = yield* Client.make(backend, {})
  return { sql, count: () => one.value("SELECT count(*) FROM t"), hasFaulted: () => left === undefined }
})

const insert = (sql: SqlClient.SqlClient) => sql`INSERT INTO t VALUES (1)`

const readInTransaction = (sql: SqlClient.SqlClient) => sql.withTransaction(sql`SELECT count(*) AS n FROM t`)

const works = {
  write: insert,
  transaction: (sql: SqlClient.SqlClient) => sql.withTransaction(Effect.andThen(sql`SELECT * FROM t`, insert(sql))),
  read: (sql: SqlClient.SqlClient) => sql`SELECT * FROM t`,
  readInTransaction
}

type Observed = Exit.Exit<string, ReadonlyArray<string | boolean>>

const observe = (work: Effect.Effect<unknown, SqlError.SqlError>): Effect.Effect<Observed> =>
  Effect.exit(Effect.mapBoth(work, {
    onFailure: ({ isRetryable, reason }) => [reason._tag, isRetryable],
    onSuccess: () => "done"
  }))

const didNotHappen: Observed = Exit.fail(["LockTimeoutError", true])
const unknown: Observed = Exit.fail(["ConnectionError", false])

describe.each(Object.keys(OneFault.ways) as ReadonlyArray<OneFault.Way>)("one request to the node that %s", (way) => {
  it.effect.each(["write", "transaction"] as const)(
    "reports whether it may have happened: %s",
    (work) =>
      Effect.gen(function*() {
        const { count, sql } = yield* make("propose", way)
        const isRejected = way.startsWith("is rejected")
        assert.deepStrictEqual(yield* observe(works[work](sql)), isRejected ? didNotHappen : unknown)
        // Work executed ahead of the log must not leak into another command.
        const before = way === "loses its response" ? 1 : 0
        yield* insert(sql)
        assert.strictEqual(count(), before + 1)
        yield* works[work](sql)
        assert.strictEqual(count(), before + 2)
      }).pipe(Effect.provide(Reactivity.layer))
  )

  it.effect.each(["transaction", "read", "readInTransaction"] as const)(
    "fails without any effect: %s",
    (work) =>
      Effect.gen(function*() {
        const { count, sql } = yield* make("read", way)
        assert.deepStrictEqual(yield* observe(works[work](sql)), didNotHappen)
        assert.strictEqual(count(), 0)
        assert.deepStrictEqual(yield* observe(works[work](sql)), Exit.succeed("done"))
      }).pipe(Effect.provide(Reactivity.layer))
  )
})

it.effect.each(
  [
    ["execute", "transaction"],
    ["execute", "readInTransaction"],
    ["check", "readInTransaction"],
    ["query", "read"]
  ] as const
)("a database error in %s has no effect, and the next attempt succeeds", ([name, work]) =>
  Effect.gen(function*() {
    const { count, hasFaulted, sql } = yield* make(undefined, "is lost", name)
    assert.deepStrictEqual(yield* observe(works[work](sql)), didNotHappen)
    assert.isTrue(hasFaulted())
    assert.strictEqual(count(), 0)
    assert.deepStrictEqual(yield* observe(works[work](sql)), Exit.succeed("done"))
    assert.strictEqual(count(), work === "transaction" ? 1 : 0)
  }).pipe(Effect.provide(Reactivity.layer)))

it.effect("a transaction that fails on stale reads is retried", () =>
  Effect.gen(function*() {
    const one = new OneDatabase()
    const reads: Array<string> = []
    const raft = {
      peers: Effect.succeed([]),
      // A lease read misses that a new leader has created the table.
      read: (_: unknown, { consistency = "linearizable" }: ReadOptions = {}) =>
        Effect.sync(() => {
          reads.push(consistency)
          if (consistency === "linearizable" && one.value("SELECT 1 FROM t") !== undefined) {
            one.run("CREATE TABLE t (n)")
          }
        }),
      propose: (payload: Uint8Array | string) => Effect.sync(() => one.apply(decode(payload as Uint8Array)!)[0])
    }
    const readers: LocalBackend.Readers = { read: () => Effect.die("unused"), view: Effect.die("unused") }
    const backend = LocalBackend.make(raft, inThread(one.database), readers, { maxCommandBytes: 1000 })
    const sql = yield* Client.make(backend, {})
    const fail = Effect.fail("application error")
    const work = sql.withTransaction(Effect.andThen(sql`SELECT * FROM t`, fail))
    const stale = Effect.provideService(Effect.flip(work), Sql.Consistency, { consistency: "stale" })
    assert.notStrictEqual(yield* stale, "application error")
    assert.deepStrictEqual(reads.splice(0), ["stale"])
    assert.strictEqual(yield* Effect.flip(work), "application error")
    assert.deepStrictEqual(reads.splice(0), ["lease", "linearizable", "lease", "linearizable"])
    // No validation if nothing was read, or if the caller was interrupted.
    yield* Effect.flip(sql.withTransaction(fail))
    yield* Effect.exit(sql.withTransaction(Effect.andThen(sql`SELECT * FROM t`, Effect.interrupt)))
    yield* sql.withTransaction(insert(sql))
    assert.deepStrictEqual(reads.splice(0), ["stale", "stale", "stale"])
    one.run("CREATE TABLE u (n UNIQUE)", "INSERT INTO u VALUES (1)")
    yield* Effect.flip(sql.withTransaction(sql`INSERT OR ROLLBACK INTO u VALUES (1)`))
    assert.deepStrictEqual(reads, ["stale", "linearizable"])
  }).pipe(Effect.provide([Reactivity.layer, RunningClock.layer])))

const migrate = Migrator.make({})({
  loader: Migrator.fromRecord({
    "1_items": Effect.flatMap(SqlClient.SqlClient, (sql) => sql`CREATE TABLE items (n)`),
    "2_first": Effect.flatMap(SqlClient.SqlClient, (sql) => sql`INSERT INTO items VALUES (1)`)
  })
})

it.effect.each(Object.keys(OneFault.ways) as ReadonlyArray<OneFault.Way>)(
  "migrations run exactly once if any one request to the node %s",
  (way) =>
    Effect.gen(function*() {
      let requests = 1
      for (let faulty = 0; faulty < requests; faulty++) {
        const one = new OneDatabase()
        let sent = 0
        const raft = {
          peers: Effect.succeed([]),
          read: () => Effect.void,
          propose: (payload: Uint8Array | string) => {
            const applied = Effect.sync(() => one.apply(decode(payload as Uint8Array)!)[0])
            return Effect.suspend(() => sent++ === faulty ? OneFault.ways[way](applied) : applied)
          }
        }
        const readers: LocalBackend.Readers = {
          read: (request) => Effect.sync(() => one.database.read(request)),
          view: Effect.die("unused")
        }
        const backend = LocalBackend.make(raft as never, inThread(one.database), readers, { maxCommandBytes: 10_000 })
        const sql = yield* Client.make(backend, {})
        const run = Effect.exit(Effect.provideService(migrate, SqlClient.SqlClient, sql))
        const first = yield* run
        requests = sent
        const second = yield* run
        assert.deepStrictEqual([Exit.isSuccess(first), Exit.isSuccess(second)], [false, true])
        assert.strictEqual(one.value("SELECT count(*) FROM items"), 1)
        assert.strictEqual(one.value("SELECT count(*) FROM effect_sql_migrations"), 2)
      }
    }).pipe(Effect.provide([Reactivity.layer, RunningClock.layer]))
)

it.effect("a reactive query is retried after a node-local error, and fails with an error of its statement", () =>
  Effect.gen(function*() {
    const { hasFaulted, sql } = yield* make(undefined, "is lost", "query")
    assert.deepStrictEqual(yield* observe(Stream.runHead(sql.reactive(["t"], works.read(sql)))), Exit.succeed("done"))
    assert.isTrue(hasFaulted())
    const invalid = Stream.runHead(sql.reactive(["t"], sql`SELECT * FROM missing`))
    assert.isTrue(Exit.isFailure(yield* observe(invalid)))
  }).pipe(Effect.provide([Reactivity.layer, RunningClock.layer])))
