/**
 * Hands the jobs of one queue to the workers of one process. It claims for all waiting workers in one write, and only
 * if a job is due. Otherwise it sleeps until the table changes, a delay ends or a lock expires.
 */
import { drawTicket } from "effect-raft/shared/Turns"
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Job, JobTable } from "./jobTable.ts"

/** The maximum number of jobs in one claim. */
const maxClaim = 256

/** The delay after a failed statement, in milliseconds. */
export const retryDelay = 500

interface Options {
  readonly table: JobTable
  readonly queue: string
  readonly pollInterval: number
  readonly release: (job: Job) => Effect.Effect<void>
}

export class Dispatcher {
  readonly #options: Options
  readonly #workers = new Set<Deferred.Deferred<Job>>()
  readonly #hasWorkers = Latch.makeUnsafe()
  readonly #hasChanged = Latch.makeUnsafe()
  /** Whether the last claim left a due job behind. The next claim then needs no query first. */
  #hasBacklog = false
  /** Restarts at 1 after a failure, in case the jobs were too large for one result. */
  #limit = maxClaim
  /** The lock of a claim that has not returned its jobs, and may have happened. */
  #doubtfulLock: string | undefined

  constructor(options: Options) {
    this.#options = options
  }

  /** Reports that the table may have changed. */
  readonly wake: Effect.Effect<unknown> = this.#hasChanged.open

  /** Waits for a job. The caller must be uninterruptible, except in `restore`. */
  take(restore: (wait: Effect.Effect<Job>) => Effect.Effect<Job>): Effect.Effect<Job> {
    return Effect.flatMap(Deferred.make<Job>(), (worker) => {
      this.#workers.add(worker)
      this.#hasWorkers.openUnsafe()
      const job = Deferred.await(worker)
      return Effect.onInterrupt(
        restore(job),
        () => this.#workers.delete(worker) ? Effect.void : Effect.flatMap(job, this.#options.release)
      )
    })
  }

  run(): Effect.Effect<never> {
    return Effect.forever(Effect.catchCause(this.#step(), (cause) => {
      const isFirst = this.#limit > 1
      this.#limit = 1
      this.#hasBacklog = false
      const warn = Effect.logWarning(`the queue ${this.#options.queue} cannot take jobs, and keeps trying`, cause)
      return Effect.andThen(isFirst ? warn : Effect.void, Effect.sleep(retryDelay))
    }))
  }

  #step() {
    const { pollInterval, queue, table } = this.#options
    return Effect.gen({ self: this }, function*() {
      if (this.#doubtfulLock !== undefined) yield* table.undoClaim(queue, this.#doubtfulLock)
      this.#doubtfulLock = undefined
      this.#hasWorkers.closeUnsafe()
      if (this.#workers.size === 0) yield* this.#hasWorkers.await
      this.#hasChanged.closeUnsafe()
      const wait = this.#hasBacklog ? 0 : (yield* table.dueAt(queue)) - (yield* Clock.currentTimeMillis)
      if (wait > 0) yield* Effect.timeoutOption(this.#hasChanged.await, Math.min(wait, pollInterval))
      else yield* Effect.uninterruptible(this.#claim())
      this.#limit = Math.min(maxClaim, 2 * this.#limit)
    })
  }

  #claim() {
    const { queue, release, table } = this.#options
    return Effect.gen({ self: this }, function*() {
      // Workers that finish together join the same claim.
      yield* Effect.yieldNow
      const limit = Math.min(this.#limit, this.#workers.size)
      if (limit === 0) return
      const now = yield* Clock.currentTimeMillis
      this.#doubtfulLock = yield* drawTicket
      const { dueAt, jobs } = yield* table.claim(queue, this.#doubtfulLock, limit, now)
      this.#doubtfulLock = undefined
      this.#hasBacklog = dueAt <= now
      yield* Effect.forEach(jobs.filter((job) => !this.#deliver(job)), release, { concurrency: "unbounded" })
      // A job that is due but cannot be claimed has a time in a foreign format. It must not flood the log.
      if (this.#hasBacklog && jobs.length === 0) yield* Effect.sleep(retryDelay)
    })
  }

  /** Returns `false` if all workers have stopped waiting. */
  #deliver(job: Job): boolean {
    const [worker] = this.#workers
    return worker !== undefined && this.#workers.delete(worker) && Deferred.doneUnsafe(worker, Effect.succeed(job))
  }
}
