/** What an operator sees of the job tables, and how to retry or delete a job. Members need no support for it. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as JobCounts from "../../client/queue/jobCounts.ts"
import { literal, quote } from "../../statements/parsing/scanner.ts"
import type { Session } from "./consoleSession.ts"

/** How many failures of a table are listed, and how many characters of each cause. */
const limits = { failures: 100, why: 1000 }

/** Recognizes a job table of any name by the index and the columns that Effect's migrations give it. */
const tablesQuery = `SELECT name FROM sqlite_schema WHERE type = 'table'
  AND sql LIKE '%queue_name%last_failure%visible_at%acquired_by%'
  AND 'idx_' || name || '_take' COLLATE NOCASE IN (SELECT name FROM sqlite_schema WHERE type = 'index') ORDER BY name`

export const rowsOf = Effect.fnUntraced(function*(session: Session, statement: string) {
  const chunks: Array<ReadonlyArray<ReadonlyArray<unknown>>> = []
  yield* session.run(statement, ({ rows }) => Effect.sync(() => void chunks.push(rows)))
  return chunks.flat()
})

const tablesOf = (session: Session) =>
  Effect.map(rowsOf(session, tablesQuery), (rows) => rows.map(([name]) => String(name)))

const describe = Effect.fnUntraced(function*(session: Session, table: string) {
  const counts = yield* rowsOf(session, JobCounts.queryOf(table, { failed: Infinity, completed: Infinity }))
  const now = yield* Clock.currentTimeMillis
  const failures = yield* rowsOf(
    session,
    `SELECT queue_name, id, ${JobCounts.millisOf("updated_at")}, substr(last_failure, 1, ${limits.why})
      ${JobCounts.latest(table, "failed", limits.failures)}`
  )
  return {
    table,
    queues: counts.map((row) => JobCounts.countsOf(row, now)),
    failures: failures.map(([name, id, at, why]) => (
      { name: String(name), id: String(id), at: Number(at), why: String(why ?? "") }
    ))
  }
})

export const jobTables = (session: Session) =>
  Effect.flatMap(tablesOf(session), Effect.forEach((table) => describe(session, table)))

const hasJob = (session: Session, table: string, condition: string) =>
  Effect.map(rowsOf(session, `SELECT 1 FROM ${quote(table)} WHERE ${condition} LIMIT 1`), (rows) => rows.length > 0)

/** The tables with a completed or failed job, which still has its payload. */
export const tablesWithFinishedJobs = (session: Session) =>
  Effect.flatMap(
    tablesOf(session),
    Effect.filter((table) => hasJob(session, table, "state IN ('completed', 'failed')"))
  )

/** Avoids `RETURNING`, because the database would store those rows, and `erase` cannot tell them from user data. */
const changesRows = Effect.fnUntraced(function*(session: Session, statement: string) {
  const before = session.totals.changes
  yield* session.run(statement, () => Effect.void)
  return session.totals.changes > before
})

const retrying = (
  table: string
) => `UPDATE ${quote(table)} SET state = 'pending', attempts = 0, acquired_at = NULL, acquired_by = NULL,
    visible_at = datetime('now'), updated_at = datetime('now')`

export const retryJob = Effect.fnUntraced(function*(session: Session, queue: string, id: string) {
  const isFailed = `id = ${literal(id)} AND queue_name = ${literal(queue)} AND state = 'failed'`
  const retried: Array<string> = []
  for (const table of yield* tablesOf(session)) {
    // A wrong name or ID must write nothing to the log.
    if (!(yield* hasJob(session, table, isFailed))) continue
    if (yield* changesRows(session, `${retrying(table)} WHERE ${isFailed}`)) retried.push(table)
  }
  return retried
})

export const deleteJob = Effect.fnUntraced(function*(session: Session, queue: string, id: string) {
  const isJob = `id = ${literal(id)} AND queue_name = ${literal(queue)}`
  const deleted: Array<string> = []
  const running: Array<string> = []
  for (const table of yield* tablesOf(session)) {
    const exists = hasJob(session, table, isJob)
    // A wrong name or ID must write nothing to the log.
    if (!(yield* exists)) continue
    const isIdle = "(state <> 'pending' OR acquired_by IS NULL)"
    if (yield* changesRows(session, `DELETE FROM ${quote(table)} WHERE ${isJob} AND ${isIdle}`)) deleted.push(table)
    else if (yield* exists) running.push(table)
  }
  return { deleted, running }
})

export const failedJobs = Effect.fnUntraced(function*(session: Session, queue: string) {
  // A condition on `state` selects one of the two partial indexes.
  const pending = `state = 'pending' AND queue_name = ${literal(queue)}`
  const finished = `state <> 'pending' AND queue_name = ${literal(queue)}`
  const found: Array<{ readonly table: string; readonly sequences: ReadonlyArray<number> }> = []
  for (const table of yield* tablesOf(session)) {
    const rows = yield* rowsOf(session, `SELECT sequence FROM ${quote(table)} WHERE ${finished} AND state = 'failed'`)
    if (rows.length > 0 || (yield* hasJob(session, table, pending)) || (yield* hasJob(session, table, finished))) {
      found.push({ table, sequences: rows.map(([sequence]) => Number(sequence)).sort((one, other) => one - other) })
    }
  }
  return found
})

export const changeFailedJobs = Effect.fnUntraced(function*(
  session: Session,
  action: "retry" | "delete",
  table: string,
  sequences: ReadonlyArray<number>
) {
  const change = action === "retry" ? retrying(table) : `DELETE FROM ${quote(table)}`
  const before = session.totals.changes
  yield* session.run(`${change} WHERE sequence IN (${sequences.join()}) AND state = 'failed'`, () => Effect.void)
  return session.totals.changes - before
})
