/** Compares the answers of `Sql.mayHaveHappened` with the rows in the database. */
import * as Sql from "@effect-raft/sql"
import * as Drizzle from "@effect-raft/sql/Drizzle"
import * as DrizzlePromise from "@effect-raft/sql/DrizzlePromise"
import * as Kysely from "@effect-raft/sql/Kysely"
import { expect, it } from "@effect/vitest"
import { makeWithDefaults } from "drizzle-orm-rc/effect-sqlite-node"
import { Cause, Effect } from "effect"
import { RaftError } from "effect-raft"
import { SqlClient, SqlError } from "effect/sql"
import { CompiledQuery } from "kysely"
import { backends } from "../../../backends.ts"
import { forward, proxy } from "../../../proxy.ts"
import { clientOf, serve } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"

/** Runs a failing write through every API, and returns the answer for each. */
const answersFor = Effect.fnUntraced(function*(text: string) {
  const [sql, drizzle, kysely] = [yield* SqlClient.SqlClient, yield* DrizzlePromise.make(), yield* Kysely.make()]
  const candidate = yield* Effect.provide(makeWithDefaults(), Drizzle.layer)
  const writes: ReadonlyArray<() => Promise<unknown>> = [
    () => Effect.runPromise(sql.unsafe(text)),
    () => Effect.runPromise(Effect.orDie(sql.withTransaction(sql.unsafe(text)))),
    () => Effect.runPromise(candidate.run(text)),
    () => drizzle.run(text),
    () => drizzle.batch([drizzle.run(text)]),
    () => drizzle.transaction((tx) => tx.run(text)),
    () => kysely.executeQuery(CompiledQuery.raw(text)),
    () => kysely.transaction().execute((trx) => trx.executeQuery(CompiledQuery.raw(text)))
  ]
  return yield* Effect.promise(() => Promise.all(writes.map((write) => write().catch(Sql.mayHaveHappened))))
})

it.live("tells a rejected write from one whose response was lost, through every API", () =>
  Effect.gen(function*() {
    const member = yield* startMember()
    yield* member`CREATE TABLE t (n NOT NULL)`
    const url = yield* serve(member)
    const lossy = yield* proxy((body, tag) => forward(url, body).then((reply) => tag === "CommitOnce" ? 502 : reply))
    const client = yield* clientOf({ urls: [lossy] })
    expect(yield* Effect.provideService(answersFor("INSERT INTO t VALUES (NULL)"), SqlClient.SqlClient, member))
      .toEqual(Array(8).fill(false))
    expect(
      yield* Effect.provideService(answersFor("INSERT INTO t VALUES (1) RETURNING n"), SqlClient.SqlClient, client)
    )
      .toEqual(Array(8).fill(true))
    expect(yield* member`SELECT n FROM t`).toHaveLength(8)
  }))

const insert = "INSERT INTO t VALUES (1), (1)"
const trigger = "CREATE TRIGGER stop AFTER INSERT ON t BEGIN SELECT RAISE(FAIL, 'no'); END"

it.live.each(backends)("knows when a rejected write keeps rows, on %s", ([, backend]) =>
  Effect.gen(function*() {
    const sql = yield* backend
    const cases = [
      ["(n UNIQUE DEFAULT 'fail')", insert, false],
      ["(n)", `${insert} RETURNING 1 << 62`, false],
      ["(n UNIQUE)", insert.replace("INTO", "OR FAIL INTO"), true],
      ["(n UNIQUE ON CONFLICT FAIL)", insert, true],
      ["(n UNIQUE ON CONFLICT FAIL)", `${insert}; SELECT 1`, false],
      [`(n); ${trigger}`, insert, true]
    ] as const
    for (const [definition, write, keepsRows] of cases) {
      yield* sql.unsafe(`DROP TABLE IF EXISTS t; CREATE TABLE t ${definition}`)
      const answer = Sql.mayHaveHappened(yield* Effect.flip(sql.unsafe(write)))
      expect([write, answer, (yield* sql`SELECT n FROM t`).length > 0]).toEqual([write, keepsRows, keepsRows])
    }
  }))

it("says no only if every cause proves it", () => {
  const unknown = new RaftError.Unknown({ position: undefined })
  const refused = new SqlError.SqlError({ reason: new SqlError.LockTimeoutError({ cause: unknown }) })
  const cyclic = new Error("cyclic")
  cyclic.cause = cyclic
  const proofs = [refused, refused.reason, Cause.die(new Cause.UnknownError(refused)), new AggregateError([refused])]
  expect([...proofs, new RaftError.Busy({ retryAfter: 1 })].filter(Sql.mayHaveHappened)).toEqual([])
  const doubts = [
    undefined,
    cyclic,
    new Cause.TimeoutError(),
    Cause.combine(Cause.fail(refused), Cause.interrupt()),
    new AggregateError([refused, unknown]),
    new RaftError.Fatal({ reason: "Storage", cause: refused })
  ]
  expect(doubts.map(Sql.mayHaveHappened)).not.toContain(false)
})
