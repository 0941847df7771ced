/** Row IDs in transactions that race with another insert. */
import * as SqlKysely from "@effect-raft/sql/Kysely"
import { describe, expect, it } from "@effect/vitest"
import { Effect, Equal } from "effect"
import { SqlClient } from "effect/sql"
import { CamelCasePlugin, Kysely } from "kysely"
import { deepStrictEqual } from "node:assert"
import { inspect } from "node:util"
import { backends } from "../../../backends.ts"
import { elsewhere } from "../../../elsewhere.ts"

type Tables = Record<string, { name: string }>

/** Each test has its own table, because the process remembers the statements whose ID was read. */
let tables = 0

describe.each(backends)("row IDs on %s", (_, backend) => {
  const setUp = Effect.gen(function*() {
    const [sql, table] = [yield* backend, `t${tables++}`]
    yield* sql`CREATE TABLE ${sql(table)} (name TEXT)`
    const insert = sql`INSERT INTO ${sql(table)} VALUES ('a')`.raw
    let runs = 0
    const race = async () => runs++ === 0 && await elsewhere(() => Effect.runPromise(insert))
    return { sql, table, insert, race, runs: () => runs }
  })

  it.live("an unread ID causes no conflict, and is exact after the commit", () =>
    Effect.gen(function*() {
      const { insert, race, runs, sql } = yield* setUp
      let lost: unknown
      const nested = Effect.map(Effect.andThen(insert, insert), (result) => void (lost = result))
      const undone = Effect.flip(sql.withTransaction(Effect.flip(nested)))
      const [first, , last] = yield* sql.withTransaction(Effect.all([insert, undone, insert, Effect.promise(race)]))
      expect(runs()).toBe(1)
      deepStrictEqual([first, lost, last], [2, 4, 3].map((lastInsertRowid) => ({ changes: 1, lastInsertRowid })))
      expect(Equal.equals(first, { changes: 1, lastInsertRowid: 2 })).toBe(true)
      expect(inspect(first)).toBe("{ changes: 1, lastInsertRowid: 2 }")
      expect({ ...Object.assign(Object(first), { lastInsertRowid: 9 }) }).toEqual({ changes: 1, lastInsertRowid: 9 })
    }))

  it.live.each(["commit", "statement", "failure"])(
    "an ID that is read before a %s is validated",
    (next) =>
      Effect.gen(function*() {
        const { insert, race, runs, sql } = yield* setUp
        const seen = yield* sql.withTransaction(Effect.gen(function*() {
          const [result] = yield* Effect.all([insert, Effect.promise(race), sql`SELECT 1`])
          const json = JSON.stringify(result)
          expect(inspect(result)).toMatch(/^{ changes: 1, lastInsertRowid: \d }$/)
          if (next === "statement") yield* sql`SELECT 2`
          return next === "failure" ? yield* Effect.fail(json) : json
        })).pipe(Effect.catch(Effect.succeed))
        expect([seen, runs()]).toEqual([`{"changes":1,"lastInsertRowid":2}`, 2])
      })
  )

  it.live.each([false, true])("Kysely conflicts only if it reads the ID: %s", (reads) =>
    Effect.gen(function*() {
      const { race, runs, sql, table } = yield* setUp
      const [db, dialect] = yield* Effect.provideService(
        Effect.all([SqlKysely.make<Tables>({ plugins: [new CamelCasePlugin()] }), SqlKysely.dialect]),
        SqlClient.SqlClient,
        sql
      )
      const insert = (trx: Kysely<Tables>) => trx.insertInto(table).values({ name: "b" })
      const update = (trx: Kysely<Tables>) => trx.updateTable(table).set({ name: "c" }).where("name", "=", "b")
      yield* Effect.promise(async () => {
        const { insertId } = await db.transaction().execute(async (trx) => {
          const result = await insert(trx).executeTakeFirstOrThrow()
          await update(trx).execute()
          await race()
          return reads ? { insertId: result.insertId } : result
        })
        expect([insertId, runs()]).toEqual([2n, reads ? 2 : 1])
        const ids = async (trx: Kysely<Tables>) =>
          [...await insert(trx).execute(), await trx.executeQuery(insert(trx)), await trx.executeQuery(update(trx))]
            .map((each) => each.insertId)
        expect(await db.transaction().execute(ids)).toEqual([3n, 4n, 4n])
        expect(await new Kysely<Tables>({ dialect }).transaction().execute(ids)).toEqual([5n, 6n, 6n])
      })
    }))
})
