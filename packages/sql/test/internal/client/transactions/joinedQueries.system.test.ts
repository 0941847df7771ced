/** Queries through `db` after the writes of the transaction that they join. */
import * as Drizzle from "@effect-raft/sql/DrizzlePromise"
import { describe, expect, it } from "@effect/vitest"
import { Effect, type Scope } from "effect"
import { SqlClient } from "effect/sql"
import { inspect } from "node:util"
import { vi } from "vitest"
import { backends } from "../../../backends.ts"
import { checkJoinedQueries } from "../../../joinedQueries.ts"
import { clientOf, serve } from "../../../route.ts"
import { startMember } from "../../../singleMember.ts"

const refusal = "tx, not db"
const insert = "INSERT INTO log VALUES (1)"
const select = "SELECT n FROM counter"

const test = <E>(
  name: string,
  backend: Effect.Effect<SqlClient.SqlClient, E, Scope.Scope>,
  body: (db: Drizzle.Database) => Promise<void>
) =>
  it.live(name, () =>
    Effect.gen(function*() {
      const sql = yield* backend
      yield* sql`CREATE TABLE log (n); CREATE TABLE counter (n); INSERT INTO counter VALUES (0)`
      const db = yield* Effect.provideService(Drizzle.make(), SqlClient.SqlClient, sql)
      yield* Effect.promise(() => body(db))
    }))

describe.each(backends)("a query that joins a transaction on %s", (_, backend) => {
  it.live("fails only if it reads a written table", () =>
    Effect.provideServiceEffect(checkJoinedQueries, SqlClient.SqlClient, backend))

  test("waits for a write that was issued before it", backend, async (db) => {
    const both = db.transaction((tx) => Promise.all([tx.run(insert).execute(), db.all("SELECT * FROM log").execute()]))
    expect(await both.catch(inspect)).toContain("the table log")
  })

  test("follows a change of the schema between transactions", backend, async (db) => {
    const read = () => db.transaction((tx) => tx.run(insert).then(() => db.all(select)))
    expect(await read()).toEqual([{ n: 0 }])
    await db.run("CREATE TRIGGER counts AFTER INSERT ON log BEGIN UPDATE counter SET n = 1; END")
    expect(await read().catch(inspect)).toContain(refusal)
  })

  for (const write of [insert, `CREATE TABLE IF NOT EXISTS log (n); ${insert}`]) {
    test(`succeeds in concurrent transactions after ${write}`, backend, async (db) => {
      const increment = () =>
        db.transaction(async (tx) => {
          await tx.run(write)
          await tx.run(`UPDATE counter SET n = ${(await db.get<{ n: number }>(select)).n + 1}`)
        })
      await Promise.all(Array.from({ length: 8 }, () => increment().then(increment)))
      expect(await db.all(select)).toEqual([{ n: 16 }])
    })
  }
})

const withoutSchema = startMember().pipe(
  Effect.flatMap((sql) => serve(sql, { allows: ({ sql }) => !sql.includes("sqlite_schema") })),
  Effect.flatMap((url) => clientOf({ urls: [url] }))
)

const comparesResults = async (db: Drizzle.Database) => {
  await db.transaction(async (tx) => {
    await tx.run(insert)
    expect(await db.all(select)).toEqual([{ n: 0 }])
    expect(await db.all("SELECT * FROM log").catch(inspect)).toContain(refusal)
  })
  expect(await db.all("SELECT * FROM log")).toEqual([{ n: 1 }])
}

test(
  "compares a query's result with the committed one if the client may not read the schema",
  withoutSchema,
  comparesResults
)

const remote = startMember().pipe(
  Effect.flatMap((sql) => serve(sql)),
  Effect.flatMap((url) => clientOf({ urls: [url] }))
)

test("compares a query's result with the committed one if the client has no node:sqlite", remote, async (db) => {
  const { getBuiltinModule } = process
  using _ = vi.spyOn(process, "getBuiltinModule")
    .mockImplementation((id) => id === "node:sqlite" ? undefined : getBuiltinModule(id))
  await comparesResults(db)
})
