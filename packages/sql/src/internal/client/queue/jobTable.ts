/**
 * The workers' statements on the table of Effect's SQL store. A running job is `pending`, and has a lock in
 * `acquired_by` and `acquired_at`. Each write is one command outside a transaction, so workers never conflict.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type { SqlClient, SqlError, Statement } from "effect/sql"

export interface Job {
  readonly sequence: number | bigint
  readonly id: string
  readonly element: string
  readonly attempts: number
  /** Identifies one claim, so that a worker whose lock has expired cannot change the job. */
  readonly lock: string
}

/** When a queue's next job can be claimed, unless the table changes. */
export interface Due {
  /** A job that no worker holds. */
  readonly waiting: number
  /** A job whose lock has expired by then. It is a suspect: see `Isolation`. */
  readonly expired: number
}

interface Next {
  readonly visible: string | null
  readonly acquired: string | null
}

/** A name, or an expression for it. */
type QueueName = string | Statement.Fragment

type Write = Effect.Effect<unknown, SqlError.SqlError>

const cleanupBatch = 500

/** The times whose text sorts correctly. */
export const [minTime, maxTime] = [Date.parse("0000-01-01"), Date.parse("9999-12-31")]

const textOf = (time: number): string =>
  new Date(Math.max(minTime, Math.min(maxTime, time))).toISOString().replace("T", " ").slice(0, -1)

const timeOf = (text: string | null = null): number =>
  text === null ? Number.POSITIVE_INFINITY : Date.parse(`${text}Z`.replace(" ", "T")) || 0

const withNow = <A, E>(use: (now: number) => Effect.Effect<A, E>) => Effect.flatMap(Clock.currentTimeMillis, use)

export class JobTable {
  readonly #sql: SqlClient.SqlClient
  readonly #table: Statement.Identifier
  readonly lockLifetime: number

  constructor(sql: SqlClient.SqlClient, name: string, lockExpiration: number) {
    this.#sql = sql
    this.#table = sql(name)
    // Effect's store rounds the time of a lock down to a second.
    this.lockLifetime = lockExpiration + 1000
  }

  /** One query for any number of queues. A queue without pending jobs has no row, and costs one index lookup. */
  dueOf(queues: ReadonlyArray<string>): Effect.Effect<(queue: string) => Due, SqlError.SqlError> {
    const name = this.#sql.literal("names.value")
    const query = this.#sql<Next & { readonly queue: string }>`SELECT ${name} AS queue, ${this.#next(name)}
      FROM json_each(${JSON.stringify(queues)}) AS names WHERE EXISTS (SELECT 1 ${this.#pending(name)})`
    return Effect.map(query, (rows) => {
      const found = new Map(rows.map((row) => [row.queue, row]))
      return (queue) => this.#dueOf(found.get(queue))
    })
  }

  /** Locks up to `limit` jobs of one kind, and returns them with the `Due` of the remaining ones. */
  claim(queue: string, kind: keyof Due, lock: string, limit: number, now: number) {
    const condition = kind === "waiting"
      ? this.#sql`visible_at <= ${textOf(now)} AND acquired_at IS NULL`
      : this.#sql`${this.#beforeFirstWaiting(queue)} AND acquired_at <= ${textOf(now - this.lockLifetime)}`
    const claim = this.#sql<Omit<Job, "lock">>`UPDATE ${this.#table}
      SET acquired_at = ${textOf(now)}, acquired_by = ${lock}, attempts = attempts + 1
      WHERE sequence IN (SELECT sequence ${this.#pending(queue)} AND ${condition}
        ORDER BY visible_at, sequence LIMIT ${limit})
      RETURNING sequence, id, element, attempts`
    return Effect.map(this.#sql.batch([claim, this.#sql<Next>`SELECT ${this.#next(queue)}`]), ([rows, [next]]) => ({
      jobs: rows.map((row): Job => ({ ...row, attempts: Number(row.attempts), lock })),
      due: this.#dueOf(next)
    }))
  }

  /** Undoes a claim whose result was lost. This scans the backlog, but in a query, which blocks no writer. */
  undoClaim(queue: string, lock: string): Write {
    return Effect.flatMap(
      this.#sql<Pick<Job, "sequence">>`SELECT sequence ${this.#pending(queue)} AND acquired_by = ${lock}`,
      Effect.forEach(({ sequence }) => this.release({ sequence, lock }), { concurrency: "unbounded" })
    )
  }

  /** Returns whether the worker still holds the job. */
  refresh({ lock, sequence }: Job): Effect.Effect<boolean, SqlError.SqlError> {
    const update = withNow((now) => this.#sql`UPDATE ${this.#table} SET acquired_at = ${textOf(now)}
        WHERE sequence = ${sequence} AND acquired_by = ${lock} RETURNING 1`)
    return Effect.map(update, (rows) => rows.length > 0)
  }

  /** A success counts even if the lock has expired. A worker that has taken over then loses its lock. */
  complete(jobs: ReadonlyArray<Job>): Write {
    const [first] = jobs
    // One statement text for any number of jobs, so that it is prepared once.
    const condition = jobs.length === 1 && first !== undefined
      ? this.#sql`sequence = ${first.sequence}`
      : this.#sql`sequence IN (SELECT value FROM json_each(${`[${jobs.map(({ sequence }) => sequence).join()}]`}))`
    return withNow((now) => this.#sql`UPDATE ${this.#table}
        SET state = 'completed', updated_at = ${textOf(now)}, acquired_by = NULL, acquired_at = NULL
        WHERE ${condition}`)
  }

  /** Returns a job to the queue without counting the attempt. */
  release(job: Pick<Job, "lock" | "sequence">): Write {
    return this.#unlock(job, () => this.#sql`attempts = attempts - 1`)
  }

  retry(job: Job, failure: string, delay: number): Write {
    return this.#unlock(job, (now) => this.#sql`last_failure = ${failure}, visible_at = ${textOf(now + delay)}`)
  }

  fail(job: Job, failure: string): Write {
    return this.#unlock(job, () => this.#sql`state = 'failed', last_failure = ${failure}`)
  }

  /** Fails a job that had no attempt left when it was claimed. */
  abandon(job: Job, failure: string): Write {
    return this.#unlock(job, () => this.#sql`state = 'failed', attempts = attempts - 1, last_failure = ${failure}`)
  }

  /** Deletes the jobs that have been in `state` for `age` milliseconds. Writes nothing if there are none. */
  cleanup(state: "completed" | "failed", age: number): Write {
    return withNow((now) => {
      // The first condition selects the partial index.
      const expired = this.#sql`SELECT sequence FROM ${this.#table}
        WHERE state <> 'pending' AND state = ${state} AND updated_at <= ${textOf(now - age)}
        ORDER BY updated_at, sequence LIMIT ${cleanupBatch}`
      const remove = this.#sql`DELETE FROM ${this.#table} WHERE sequence IN (${expired})`
      return Effect.repeat(Effect.tap(expired, (rows): Write => rows.length === 0 ? Effect.void : remove), {
        while: (rows) => rows.length === cleanupBatch
      })
    })
  }

  #unlock({ lock, sequence }: Pick<Job, "lock" | "sequence">, changes: (now: number) => Statement.Fragment): Write {
    return withNow((now) => this.#sql`UPDATE ${this.#table}
        SET ${changes(now)}, updated_at = ${textOf(now)}, acquired_by = NULL, acquired_at = NULL
        WHERE sequence = ${sequence} AND acquired_by = ${lock}`)
  }

  #pending(queue: QueueName): Statement.Fragment {
    return this.#sql`FROM ${this.#table} WHERE queue_name = ${queue} AND state = 'pending'`
  }

  #firstWaiting(queue: QueueName): Statement.Fragment {
    return this.#sql`(SELECT visible_at ${this.#pending(queue)} AND acquired_at IS NULL ORDER BY visible_at LIMIT 1)`
  }

  /** Skips the backlog. No job after the first waiting one can be due sooner. */
  #beforeFirstWaiting(queue: QueueName): Statement.Fragment {
    return this.#sql`visible_at < coalesce(${this.#firstWaiting(queue)}, ${textOf(maxTime)})`
  }

  /** The columns of `Next`. */
  #next(queue: QueueName): Statement.Fragment {
    return this.#sql`${this.#firstWaiting(queue)} AS visible,
      (SELECT min(acquired_at) ${this.#pending(queue)} AND ${this.#beforeFirstWaiting(queue)}) AS acquired`
  }

  #dueOf(next: Next | undefined): Due {
    return { waiting: timeOf(next?.visible), expired: timeOf(next?.acquired) + this.lockLifetime }
  }
}
