/** Writes that an ORM's transaction callback makes outside its transaction. */
import * as Drizzle from "@effect-raft/sql/DrizzlePromise"
import * as Kysely from "@effect-raft/sql/Kysely"
import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { SqlClient } from "effect/sql"
import { CompiledQuery } from "kysely"
import { inspect } from "node:util"
import { backends } from "../../backends.ts"

type Body = (run: (sql: string) => Promise<unknown>) => Promise<unknown>

const insert = "INSERT INTO log VALUES (random())"

const setUp = Effect.gen(function*() {
  const [sql, drizzle, kysely] = [yield* SqlClient.SqlClient, yield* Drizzle.make(), yield* Kysely.make()]
  yield* sql`CREATE TABLE log (n); CREATE TABLE counter (n); INSERT INTO counter VALUES (0)`
  const transactions = [
    (body: Body) => drizzle.transaction((tx) => body((text) => tx.all(text))),
    (body: Body) => kysely.transaction().execute((trx) => body((text) => trx.executeQuery(CompiledQuery.raw(text))))
  ]
  const writes = [
    () => drizzle.run(insert),
    () => drizzle.batch([drizzle.run(insert)]),
    () => kysely.executeQuery(CompiledQuery.raw(`${insert} RETURNING 1`)),
    () => Effect.runPromise(sql.unsafe(insert)),
    ...transactions.map((transaction) => () => transaction((run) => run(insert)))
  ]
  return { drizzle, transactions, writes, drain: async () => (await drizzle.run("DELETE FROM log")).changes }
})

describe.each(backends)("outside writes on %s", (_, backend) => {
  const test = (name: string, body: (tools: Effect.Success<typeof setUp>) => Promise<void>) =>
    it.live(name, () =>
      Effect.flatMap(setUp, (tools) => Effect.promise(() => body(tools))).pipe(
        Effect.provideServiceEffect(SqlClient.SqlClient, backend)
      ))

  test("commits a write once, with and without a conflict", async ({ drain, transactions, writes }) => {
    for (const transaction of transactions) {
      for (const write of writes) {
        const afterReading = (table: string) =>
          transaction(async (run) => {
            await run(`SELECT count(*) FROM ${table}`)
            await write()
            await run("UPDATE counter SET n = n + 1")
          })
        await afterReading("counter")
        expect(await drain()).toBe(1)
        expect(await afterReading("log").catch(inspect)).toContain("tx, not db")
        expect(await drain()).toBe(1)
      }
    }
  })

  test("retries after an outside read, beside other writers", async ({ drain, drizzle }) => {
    let attempts = 0
    await Promise.all(Array.from({ length: 8 }, async () => {
      await drizzle.transaction(async (tx) => {
        attempts++
        const { n } = await tx.get<{ n: number }>("SELECT n FROM counter")
        await drizzle.all("SELECT count(*) FROM log")
        await tx.run(`UPDATE counter SET n = ${n + 1}`)
      })
      await drizzle.run(insert)
    }))
    expect([await drizzle.values("SELECT n FROM counter"), await drain()]).toEqual([[[8]], 8])
    expect(attempts).toBeGreaterThan(8)
  })
})
