/**
 * The `PersistedQueueStore` of `SqlQueue`. It offers through Effect's SQL store, whose `take` would poll with writes.
 */
import * as Millis from "effect-raft/shared/Millis"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as Predicate from "effect/Predicate"
import * as RcMap from "effect/RcMap"
import * as Result from "effect/Result"
import * as Schedule from "effect/Schedule"
import { SqlClient, type SqlError } from "effect/sql"
import * as Stream from "effect/Stream"
import { Consistency } from "../client/connection.ts"
import { isNotified } from "../client/reactiveQuery.ts"
import { Dispatcher, retryDelay } from "./dispatcher.ts"
import { type Job, JobTable } from "./jobTable.ts"
import * as QueueSchema from "./queueSchema.ts"

export interface Options {
  /** The table that holds the jobs of all queues. Default: `effect_queue`. */
  readonly tableName?: string | undefined
  /** How long a dead worker keeps its job. Use the same value in all processes. Default: 2 minutes. */
  readonly lockExpiration?: Duration.Input | undefined
  /** How often a running job renews its lock. Default: a quarter of `lockExpiration`. */
  readonly lockRefreshInterval?: Duration.Input | undefined
  /**
   * How often waiting workers query the table if nothing wakes them. Default: 5 minutes, or 1 second with
   * `Sql.layerHttp`, which is not notified of commits.
   */
  readonly pollInterval?: Duration.Input | undefined
}

type Store = PersistedQueue.PersistedQueueStore["Service"]
type TakeOptions = Parameters<Store["take"]>[0]

/** How long an outage may delay the layer and an interrupted worker, in milliseconds, apart from the last request. */
const patience = { start: 30_000, release: 1000 }

const maxFailureLength = 16_384

const settingsOf = (options: Options, sql: SqlClient.SqlClient) => {
  const positive = (name: Exclude<keyof Options, "tableName">, fallback: number) => {
    const millis = Millis.of(options[name] ?? fallback)
    if (millis > 0) return millis
    throw new RangeError(`SqlQueue: ${name} must be a positive duration`)
  }
  const expiration = positive("lockExpiration", 120_000)
  const refreshInterval = positive("lockRefreshInterval", expiration / 4)
  if (refreshInterval >= expiration) throw new RangeError("SqlQueue: lockRefreshInterval must be below lockExpiration")
  const pollInterval = positive("pollInterval", isNotified(sql) ? 300_000 : 1000)
  return { expiration, pollInterval, refreshInterval, tableName: options.tableName ?? "effect_queue" }
}

const isOutage = ({ reason }: SqlError.SqlError): boolean =>
  reason._tag === "LockTimeoutError" || reason._tag === "ConnectionError"

const retryOutages = <A, R>(idempotent: Effect.Effect<A, SqlError.SqlError, R>, duration: number) =>
  Effect.retry(idempotent, { while: isOutage, schedule: Schedule.upTo(Schedule.spaced(retryDelay), { duration }) })

/** A worker survives a failed write, because the job is recovered when its lock expires. */
const persist = (job: Job, write: Effect.Effect<unknown, SqlError.SqlError>, duration: number) =>
  retryOutages(write, patience.release).pipe(
    // This runs in finalizers, where a longer wait must not delay a shutdown.
    Effect.catchIf(
      (error) => isOutage(error) && duration > patience.release,
      () => Effect.interruptible(retryOutages(write, duration))
    ),
    Effect.asVoid,
    Effect.catch((error) =>
      Effect.logWarning(`the job ${job.id} could not be updated, and may run again: ${error.message}`)
    )
  )

const describe = (cause: Cause.Cause<unknown>): string => {
  const error = PersistedQueue.isDeadLetterCause(cause) && Cause.squash(cause)
  const reason = Predicate.hasProperty(error, "cause") && Cause.isCause(error.cause) ? error.cause : cause
  return Cause.pretty(reason).slice(0, maxFailureLength)
}

const recordFailure = (table: JobTable, job: Job, options: TakeOptions, cause: Cause.Cause<unknown>) =>
  job.attempts >= options.maxAttempts || PersistedQueue.isDeadLetterCause(cause)
    ? table.fail(job, describe(cause))
    : Effect.flatMap(
      options.retryDelay(job.attempts),
      (delay) => table.retry(job, describe(cause), 1000 * Math.max(0, Math.ceil(Duration.toSeconds(delay))))
    )

const cleanupOf = (table: JobTable): Store["cleanup"] => ({ failedTimeToLive = Duration.infinity, timeToLive }) =>
  table.cleanup("completed", Duration.toMillis(timeToLive)).pipe(
    Effect.andThen(table.cleanup("failed", Duration.toMillis(failedTimeToLive))),
    Effect.mapError((cause) => new PersistedQueue.PersistedQueueError({ message: "cannot delete old jobs", cause })),
    Effect.asVoid
  )

export const make = Effect.fnUntraced(function*(options: Options) {
  const sql = (yield* SqlClient.SqlClient).withoutTransforms()
  const { expiration, pollInterval, refreshInterval, tableName } = settingsOf(options, sql)
  yield* retryOutages(QueueSchema.ensure(tableName), patience.start)
  const { offer } = yield* PersistedQueue.makeStorageSql({ tableName })
  const table = new JobTable(sql, tableName, expiration)

  // Background work must not inherit a worker's transaction or stale reads.
  const context = Context.add(Context.omit(sql.transactionService)(yield* Effect.context()), Consistency, {})
  const fork = (work: Effect.Effect<unknown>) => Effect.forkScoped(Effect.setContext(work, context))

  const active = new Map<string, Dispatcher>()
  /** Spares a client without notifications the wait for its own changes. */
  const wake = (queue: string) =>
    sql.afterCommit(Effect.suspend(() => Effect.asVoid(active.get(queue)?.wake ?? Effect.void)))
  const release = (job: Job) => persist(job, table.release(job), patience.release)
  const dispatchers = yield* RcMap.make({
    idleTimeToLive: "30 seconds",
    lookup: Effect.fnUntraced(function*(queue: string) {
      const dispatcher = new Dispatcher({ pollInterval, queue, release, table })
      yield* fork(Stream.runDrain(sql.reactive([tableName], dispatcher.wake)))
      yield* fork(dispatcher.run())
      active.set(queue, dispatcher)
      yield* Effect.addFinalizer(() => Effect.sync(() => active.delete(queue)))
      return dispatcher
    })
  })

  const settle = (job: Job, options: TakeOptions, exit: Exit.Exit<unknown, unknown>) => {
    if (exit._tag === "Success") return persist(job, table.complete(job), expiration)
    const write = Cause.hasInterruptsOnly(exit.cause)
      ? release(job)
      : persist(job, recordFailure(table, job, options, exit.cause), expiration)
    return Effect.andThen(write, wake(options.name))
  }

  const take: Store["take"] = (options) =>
    Effect.uninterruptibleMask((restore) =>
      Effect.gen(function*() {
        const dispatcher = yield* RcMap.get(dispatchers, options.name)
        while (true) {
          const job = yield* dispatcher.take(restore)
          const element = Result.try((): unknown => JSON.parse(job.element))
          if (job.attempts > options.maxAttempts) yield* persist(job, table.abandon(job), expiration)
          else if (Result.isFailure(element)) yield* persist(job, table.fail(job, String(element.failure)), expiration)
          else {
            yield* fork(Effect.forever(Effect.delay(persist(job, table.refresh(job), expiration), refreshInterval)))
            yield* Effect.addFinalizer((exit) => settle(job, options, exit))
            return { id: job.id, attempts: job.attempts, element: element.success }
          }
        }
      })
    )

  return PersistedQueue.PersistedQueueStore.of({
    offer: (job) => Effect.andThen(offer(job), wake(job.name)),
    take,
    cleanup: cleanupOf(table)
  })
})
