/** Exports the gauges of the queues in one table. */
import * as Work from "effect-raft/integration/Work"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { SqlClient } from "effect/sql"
import { Consistency } from "../connection/connection.ts"
import * as Enclosing from "../transactions/enclosing.ts"
import * as JobCounts from "./jobCounts.ts"

/** Bounds the rows that a collection reads. Completed jobs are usually most of the table, and have no gauge. */
const limits: JobCounts.Limits = { failed: 50_000, completed: 0 }

/** The delay of the first collection, in milliseconds. A script that only offers a job ends before it. */
const firstDelay = 5000

/** Reads a member's own copy. A partitioned member fails instead of reporting jobs that have long run. */
const recent = { consistency: "stale", maxAge: Work.collectInterval } as const

export const make = (sql: SqlClient.SqlClient, table: string): Effect.Effect<void, never, Scope> => {
  const collect = Effect.gen(function*() {
    yield* Enclosing.leave
    const rows = yield* sql.unsafe(JobCounts.queryOf(table, limits)).values
    const now = yield* Clock.currentTimeMillis
    return rows.map((row): Work.WorkSample => {
      const { done: _, ...counts } = JobCounts.countsOf(row, now)
      return { kind: "queue", table, ...counts }
    })
  })
  // The layer may be built inside a transaction, which the collections must not inherit.
  const detached = Effect.updateContext(
    collect,
    (context: Context.Context<never>) => Context.add(Context.omit(sql.transactionService)(context), Consistency, recent)
  )
  return Work.exportGauges(detached, firstDelay)
}
