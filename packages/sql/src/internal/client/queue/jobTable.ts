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

export interface NewJob {
  readonly id: string
  readonly queue: string
  readonly element: string
}

export const lengthOf = ({ element, id, queue }: NewJob): number => element.length + id.length + queue.length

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

export type ClaimStatements = readonly [Statement.Statement<Omit<Job, "lock">>, Statement.Statement<Next>]

export type ClaimRows = readonly [ReadonlyArray<Omit<Job, "lock">>, ReadonlyArray<Next>]

type WriteClaim = (statements: ClaimStatements) => Effect.Effect<ClaimRows, SqlError.SqlError>

type Statements = ReadonlyArray<Statement.Statement<object>>

/** A name, or an expression for it. */
type QueueName = string | Statement.Fragment

type Write = Effect.Effect<unknown, SqlError.SqlError>

const cleanupBatch = 500

/** The maximum number of rows in one `INSERT`. */
const maxInserted = 64

/** The times whose text sorts correctly. */
export const minTime = Date.parse("0000-01-01")
export const maxTime = Date.parse("9999-12-31")

const textOf = (time: number): string =>
  new Date(Math.max(minTime, Math.min(maxTime, time))).toISOString().replace("T", " ").slice(0, -1)

const timeOf = (text: string | null = null): number =>
  text === null ? Number.POSITIVE_INFINITY : Date.parse(`${text}Z`.replace(" ", "T")) || 0

const withNow = <A, E>(use: (now: number) => Effect.Effect<A, E>) => Effect.flatMap(Clock.currentTimeMillis, use)

export class JobTable {
  readonly #sql: SqlClient.SqlClient
  readonly #table: Statement.Identifier
  readonly name: string
  readonly lockLifetime: number

  constructor(sql: SqlClient.SqlClient, name: string, lockExpiration: number) {
    this.#sql = sql
    this.name = name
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
  claim(queue: string, kind: keyof Due, lock: string, limit: number, now: number, write: WriteClaim = this.#sql.batch) {
    const condition = kind === "waiting"
      ? this.#sql`visible_at <= ${textOf(now)} AND acquired_at IS NULL`
      : this.#sql`${this.#beforeFirstWaiting(queue)} AND acquired_at <= ${textOf(now - this.lockLifetime)}`
    const claim = this.#sql<Omit<Job, "lock">>`UPDATE ${this.#table}
      SET acquired_at = ${textOf(now)}, acquired_by = ${lock}, attempts = attempts + 1
      WHERE sequence IN (SELECT sequence ${this.#pending(queue)} AND ${condition}
        ORDER BY visible_at, sequence LIMIT ${limit})
      RETURNING sequence, id, element, attempts`
    return Effect.map(write([claim, this.#sql<Next>`SELECT ${this.#next(queue)}`]), ([rows, [next]]) => ({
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

  complete(job: Job): Write {
    return withNow((now) => Effect.all(this.completions([job], now)))
  }

  /**
   * A success counts even if the lock has expired. A worker that has taken over then loses its lock.
   *
   * The list is padded to a power of two, so that few strings are prepared. With `json_each`, each write needs a trial.
   */
  completions(jobs: ReadonlyArray<Job>, now: number): Statements {
    if (jobs.length === 0) return []
    const length = 2 ** Math.ceil(Math.log2(jobs.length))
    const sequences = [...jobs, ...jobs].slice(0, length).map(({ sequence }) => sequence)
    return [this.#sql`UPDATE ${this.#table}
      SET state = 'completed', updated_at = ${textOf(now)}, acquired_by = NULL, acquired_at = NULL
      WHERE sequence IN ${this.#sql.in(sequences)}`]
  }

  /** Stores the rows that Effect's store would, with times in whole seconds. Each statement has a power of two rows. */
  insertions(jobs: ReadonlyArray<NewJob>, now: number): Statements {
    if (jobs.length === 0) return []
    const count = Math.min(maxInserted, 2 ** Math.floor(Math.log2(jobs.length)))
    const time = textOf(now).slice(0, 19)
    const rows = this.#sql.unsafe(
      Array(count).fill("(?, ?, ?)").join(),
      jobs.slice(0, count).flatMap(({ element, id, queue }) => [id, queue, element])
    )
    const insert = this.#insert("column1, column2, column3", time, this.#sql`(VALUES ${rows})`)
    return [insert, ...this.insertions(jobs.slice(count), now)]
  }

  /** The text that stores a JSON array of `[id, queue, element]`. In a transaction, `json_each` needs no trial. */
  insertionOfJson(): string {
    const time = this.#sql.literal("CURRENT_TIMESTAMP")
    const source = this.#sql.literal("json_each(?)")
    return this.#insert("value ->> 0, value ->> 1, value ->> 2", time, source).compile()[0]
  }

  #insert(columns: string, time: string | Statement.Fragment, source: Statement.Fragment) {
    return this.#sql`INSERT OR IGNORE INTO ${this.#table}
      (id, queue_name, element, state, attempts, visible_at, created_at, updated_at)
      SELECT ${this.#sql.literal(columns)}, 'pending', 0, ${time}, ${time}, ${time} FROM ${source}`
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
