/** A cron job that records the day's total of all balances. It runs every five seconds, so that you can watch it. */
import { Cron, Effect } from "effect"
import { ReplicatedCron } from "effect-raft"
import { SqlClient } from "effect/sql"

/** Idempotent, because an occurrence runs again if its node dies. */
const execute = Effect.gen(function*() {
  const sql = yield* SqlClient.SqlClient
  yield* sql`REPLACE INTO daily_totals (day, balance) SELECT date('now'), total(balance) FROM accounts`
  yield* Effect.log("recorded the daily total")
})

export const layer = ReplicatedCron.make({ name: "totals", cron: Cron.parseUnsafe("*/5 * * * * *"), execute })
