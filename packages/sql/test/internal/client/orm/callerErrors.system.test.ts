/** What a logged error of an ORM shows. */
import * as Drizzle from "@effect-raft/sql/DrizzlePromise"
import * as Kysely from "@effect-raft/sql/Kysely"
import { describe, expect, it } from "@effect/vitest"
import { sql } from "drizzle-orm"
import { Effect } from "effect"
import { SqlClient } from "effect/sql"
import { inspect } from "node:util"
import { backends } from "../../../backends.ts"

async function placeOrder(run: () => Promise<unknown>): Promise<void> {
  await run()
}

describe.each(backends)("errors on %s", (_, backend) => {
  it.live("name the statement and its caller, but no parameter", () =>
    Effect.gen(function*() {
      const [drizzle, db] = [yield* Drizzle.make(), yield* Kysely.make<{ missing: { name: string } }>()]
      const insert = (on: typeof db) => on.insertInto("missing").values({ name: "secret" })
      const calls = [
        () => placeOrder(() => insert(db).executeTakeFirstOrThrow()),
        () => placeOrder(() => insert(db).execute({ signal: new AbortController().signal })),
        () => placeOrder(() => insert(db).returningAll().stream().next()),
        () => db.transaction().execute((trx) => placeOrder(() => insert(trx).executeTakeFirstOrThrow())),
        () => placeOrder(() => drizzle.batch([drizzle.run(sql`insert into "missing" values (${"secret"})`)]))
      ]
      for (const call of calls) {
        const logged = yield* Effect.promise(() => call().catch(inspect))
        expect.soft(logged).toMatch(/no such table: missing\nFailed query: insert into "missing".*placeOrder/s)
        expect(logged).not.toContain("secret")
      }
    }).pipe(Effect.provideServiceEffect(SqlClient.SqlClient, backend)))
})
