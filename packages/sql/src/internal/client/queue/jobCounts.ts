/**
 * The query that counts the jobs of a table by queue. It is plain text, because the metrics run it on a `SqlClient` and
 * the CLI in an operator's session. It needs no index beyond those of the workers, so a job pays nothing for it.
 */
import { quote } from "../../statements/parsing/scanner.ts"

/** The jobs of one queue. `waiting` includes the delayed jobs, and `running` those whose worker has died. */
export interface JobCounts {
  readonly name: string
  readonly waiting: number
  readonly running: number
  readonly failed: number
  readonly done: number
  /** How long the oldest waiting job has been due, in milliseconds; 0 if no job is due. */
  readonly oldestWaiting: number
}

/** How many of the latest failed and completed jobs are counted. Each costs a read of its row. */
export interface Limits {
  readonly failed: number
  readonly completed: number
}

/**
 * Workers claim jobs in the order of the index, so the running jobs precede the first waiting one. Only a job that was
 * released or committed late precedes running jobs, and the query looks for those among this many further jobs.
 */
const lookahead = 256

/** An expression for a time column as a Unix time in milliseconds. */
export const millisOf = (column: string): string => `round(1000 * unixepoch(${column}, 'subsec'))`

/** The latest jobs in a final state. The first condition selects the partial index. */
export const latest = (
  table: string,
  state: keyof Limits,
  limit: number
): string => `FROM ${quote(table)} WHERE state <> 'pending' AND state = '${state}'
    ORDER BY updated_at DESC LIMIT ${Number.isFinite(limit) ? limit : -1}`

export const queryOf = (table: string, limits: Limits): string => {
  const pending = `FROM ${quote(table)} WHERE state = 'pending'`
  const ofQueue = `${pending} AND queue_name = queues.name`
  const locked = (range: string) => `(SELECT count(acquired_at) FROM (
      SELECT acquired_at ${ofQueue} AND ${range} ORDER BY visible_at, sequence LIMIT ${lookahead}))`
  const finished = (state: keyof Limits) => `(SELECT queue_name ${latest(table, state, limits[state])}) GROUP BY 1`
  return `WITH RECURSIVE "effect_raft queues"(name) AS (
      SELECT min(queue_name) ${pending}
      UNION ALL SELECT (SELECT min(queue_name) ${pending} AND queue_name > name)
        FROM "effect_raft queues" WHERE name IS NOT NULL
    )
    SELECT name, sum(pending), sum(coalesce(running, pending)), sum(failed), sum(done), min(due) FROM (
      SELECT queues.name, (SELECT count(*) ${ofQueue}) AS pending,
        CASE WHEN head.sequence IS NOT NULL THEN
          (SELECT count(*) ${ofQueue} AND visible_at < head.visible_at)
          + (SELECT count(*) ${ofQueue} AND visible_at = head.visible_at AND sequence < head.sequence)
          + ${locked("visible_at = head.visible_at AND sequence > head.sequence")}
          + ${locked("visible_at > head.visible_at")}
        END AS running,
        0 AS failed, 0 AS done, ${millisOf("head.visible_at")} AS due
      FROM "effect_raft queues" AS queues LEFT JOIN ${quote(table)} AS head ON head.sequence =
        (SELECT sequence ${ofQueue} AND acquired_at IS NULL ORDER BY visible_at, sequence LIMIT 1)
      WHERE queues.name IS NOT NULL
      UNION ALL SELECT queue_name, 0, 0, count(*), 0, NULL FROM ${finished("failed")}
      UNION ALL SELECT queue_name, 0, 0, 0, count(*), NULL FROM ${finished("completed")}
    ) GROUP BY name`
}

/** Converts a row of the query. */
export const countsOf = (
  [name, pending, running, failed, done, due]: ReadonlyArray<unknown>,
  now: number
): JobCounts => ({
  name: String(name),
  waiting: Number(pending) - Number(running),
  running: Number(running),
  failed: Number(failed),
  done: Number(done),
  oldestWaiting: due === null ? 0 : Math.max(0, now - Number(due))
})
