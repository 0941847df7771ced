/** One request between the client of a member, its node and the thread of its database fails, or its answer is lost. */
import * as Sql from "@effect-raft/sql"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Stream } from "effect"
import type { ReadOptions } from "effect-raft/Raft"
import { Reactivity } from "effect/reactivity"
import { Migrator, SqlClient, type SqlError } from "effect/sql"
import * as OneFault from "../../raft/test/OneFault.ts"
import * as LocalBackend from "../src/internal/client/localBackend.ts"
import * as Client from "../src/internal/client/sqlClient.ts"
import type { Database } from "../src/internal/database/database.ts"
import { decode } from "../src/internal/protocol/commandCodec.ts"
import { here, type NameIn } from "../src/internal/workers/calls.ts"
import { OneDatabase } from "./OneDatabase.ts"

/** A client whose first call of `tag`, a function of the node or of the database, meets a fault. */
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
  const call = here(one.database)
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
  const access = LocalBackend.make(raft, faulty, readers, { maxCommandBytes: 1000 })
  const sql = yield* Client.make(access, {})
  return { sql, count: () => one.value("SELECT count(*) FROM t"), isOver: () => left === undefined }
})

const insert = (sql: SqlClient.SqlClient) => sql`INSERT INTO t VALUES (1)`

const look = (sql: SqlClient.SqlClient) => sql.withTransaction(sql`SELECT count(*) AS n FROM t`)

const works = {
  write: insert,
  transaction: (sql: SqlClient.SqlClient) => sql.withTransaction(Effect.andThen(sql`SELECT * FROM t`, insert(sql))),
  read: (sql: SqlClient.SqlClient) => sql`SELECT * FROM t`,
  look
}

type Told = Exit.Exit<string, ReadonlyArray<string | boolean>>

const told = (work: Effect.Effect<unknown, SqlError.SqlError>): Effect.Effect<Told> =>
  Effect.exit(Effect.mapBoth(work, {
    onFailure: ({ isRetryable, reason }) => [reason._tag, isRetryable],
    onSuccess: () => "done"
  }))

const nothing: Told = Exit.fail(["LockTimeoutError", true])
const unknown: Told = Exit.fail(["ConnectionError", false])

describe.each(Object.keys(OneFault.ways) as ReadonlyArray<OneFault.Way>)("one request to the node that %s", (way) => {
  it.effect.each(["write", "transaction"] as const)(
    "says whether it may have happened: %s",
    (work) =>
      Effect.gen(function*() {
        const { count, sql } = yield* make("propose", way)
        const isRefused = way.startsWith("is refused")
        assert.deepStrictEqual(yield* told(works[work](sql)), isRefused ? nothing : unknown)
        // What the database has tried is in no other command.
        const before = way === "loses its answer" ? 1 : 0
        yield* insert(sql)
        assert.strictEqual(count(), before + 1)
        yield* works[work](sql)
        assert.strictEqual(count(), before + 2)
      }).pipe(Effect.provide(Reactivity.layer))
  )

  it.effect.each(["transaction", "read", "look"] as const)(
    "fails before anything has happened: %s",
    (work) =>
      Effect.gen(function*() {
        const { count, sql } = yield* make("read", way)
        assert.deepStrictEqual(yield* told(works[work](sql)), nothing)
        assert.strictEqual(count(), 0)
        assert.deepStrictEqual(yield* told(works[work](sql)), Exit.succeed("done"))
      }).pipe(Effect.provide(Reactivity.layer))
  )
})

it.effect.each(
  [["next", "transaction"], ["next", "look"], ["check", "look"], ["query", "read"]] as const
)("a database that fails once, at %s, has done nothing, and goes on", ([name, work]) =>
  Effect.gen(function*() {
    const { count, isOver, sql } = yield* make(undefined, "is lost", name)
    assert.deepStrictEqual(yield* told(works[work](sql)), nothing)
    assert.isTrue(isOver())
    assert.strictEqual(count(), 0)
    assert.deepStrictEqual(yield* told(works[work](sql)), Exit.succeed("done"))
    assert.strictEqual(count(), work === "transaction" ? 1 : 0)
  }).pipe(Effect.provide(Reactivity.layer)))

it.effect("a write happens although the database could not rehearse it", () =>
  Effect.gen(function*() {
    const { count, isOver, sql } = yield* make(undefined, "is lost", "rehearse")
    yield* insert(sql)
    assert.isTrue(isOver())
    assert.strictEqual(count(), 1)
  }).pipe(Effect.provide(Reactivity.layer)))

it.live("an error that a program concludes from an old state does not count: the transaction runs again", () =>
  Effect.gen(function*() {
    const one = new OneDatabase()
    const asked: Array<string> = []
    const raft = {
      peers: Effect.succeed([]),
      // By lease, this node does not hear that another one leads and has made the table.
      read: (_: unknown, { consistency = "linearizable" }: ReadOptions = {}) =>
        Effect.sync(() => {
          asked.push(consistency)
          if (consistency === "linearizable" && one.value("SELECT 1 FROM t") !== undefined) {
            one.run("CREATE TABLE t (n)")
          }
        }),
      propose: (payload: Uint8Array | string) => Effect.sync(() => one.apply(decode(payload as Uint8Array)!)[0])
    }
    const readers: LocalBackend.Readers = { read: () => Effect.die("unused"), view: Effect.die("unused") }
    const access = LocalBackend.make(raft, here(one.database), readers, { maxCommandBytes: 1000 })
    const sql = yield* Client.make(access, {})
    const fail = Effect.fail("as it wants")
    const work = sql.withTransaction(Effect.andThen(sql`SELECT * FROM t`, fail))
    const stale = Effect.provideService(Effect.flip(work), Sql.Consistency, { consistency: "stale" })
    assert.notStrictEqual(yield* stale, "as it wants")
    assert.deepStrictEqual(asked.splice(0), ["stale"])
    assert.strictEqual(yield* Effect.flip(work), "as it wants")
    assert.deepStrictEqual(asked.splice(0), ["lease", "linearizable", "lease", "linearizable"])
    // Nothing was seen, or the caller does not wait.
    yield* Effect.flip(sql.withTransaction(fail))
    yield* Effect.exit(sql.withTransaction(Effect.andThen(sql`SELECT * FROM t`, Effect.interrupt)))
    yield* sql.withTransaction(insert(sql))
    assert.deepStrictEqual(asked.splice(0), ["lease", "lease", "lease"])
    one.run("CREATE TABLE u (n UNIQUE)", "INSERT INTO u VALUES (1)")
    yield* Effect.flip(sql.withTransaction(sql`INSERT OR ROLLBACK INTO u VALUES (1)`))
    assert.deepStrictEqual(asked, ["lease", "linearizable"])
  }).pipe(Effect.provide(Reactivity.layer)))

const migrate = Migrator.make({})({
  loader: Migrator.fromRecord({
    "1_items": Effect.flatMap(SqlClient.SqlClient, (sql) => sql`CREATE TABLE items (n)`),
    "2_first": Effect.flatMap(SqlClient.SqlClient, (sql) => sql`INSERT INTO items VALUES (1)`)
  })
})

it.live.each(Object.keys(OneFault.ways) as ReadonlyArray<OneFault.Way>)(
  "migrations run once, although any one request to the node %s",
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
        const access = LocalBackend.make(raft as never, here(one.database), readers, { maxCommandBytes: 10_000 })
        const sql = yield* Client.make(access, {})
        const run = Effect.exit(Effect.provideService(migrate, SqlClient.SqlClient, sql))
        const first = yield* run
        requests = sent
        const second = yield* run
        assert.deepStrictEqual([Exit.isSuccess(first), Exit.isSuccess(second)], [false, true])
        assert.strictEqual(one.value("SELECT count(*) FROM items"), 1)
        assert.strictEqual(one.value("SELECT count(*) FROM effect_sql_migrations"), 2)
      }
    }).pipe(Effect.provide(Reactivity.layer))
)

it.effect("a reactive query tells its error, and can be asked again", () =>
  Effect.gen(function*() {
    const { sql } = yield* make(undefined, "is lost", "query")
    const first = Stream.runHead(sql.reactive(["t"], works.read(sql)))
    assert.deepStrictEqual(yield* told(first), nothing)
    assert.deepStrictEqual(yield* told(first), Exit.succeed("done"))
  }).pipe(Effect.provide(Reactivity.layer)))
