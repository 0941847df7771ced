/**
 * The `PersistedQueueStore` of `SqlQueue`. It offers through Effect's SQL store, whose `take` would poll with writes.
 */
import * as Millis from "effect-raft/shared/Millis"
import * as Work from "effect-raft/shared/Work"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as RcMap from "effect/RcMap"
import * as RcRef from "effect/RcRef"
import * as Schedule from "effect/Schedule"
import { SqlClient, type SqlError } from "effect/sql"
import * as Stream from "effect/Stream"
import { Consistency } from "../connection/connection.ts"
import { isNotified } from "../connection/reactiveQuery.ts"
import * as Completions from "./completions.ts"
import { Dispatcher, retryDelay } from "./dispatcher.ts"
import { DueWatcher } from "./dueWatcher.ts"
import { type Job, JobTable, maxTime } from "./jobTable.ts"
import * as QueueMetrics from "./queueMetrics.ts"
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

const writeOf = (table: JobTable, job: Job, settlement: Exclude<Work.Settlement, { _tag: "Completed" }>) => {
  switch (settlement._tag) {
    case "Released":
      return table.release(job)
    case "Failed":
      return table.fail(job, settlement.failure.slice(0, maxFailureLength))
    case "Retried": {
      const seconds = Math.max(0, Math.ceil(Duration.toSeconds(settlement.delay)))
      return table.retry(job, settlement.failure.slice(0, maxFailureLength), 1000 * seconds)
    }
  }
}

/** SQLite has no date after the year 9999. Effect's store would insert nothing, and report a success. */
const checkDelay = ({ delay, name }: Parameters<Store["offer"]>[0]) =>
  Effect.flatMap(Clock.currentTimeMillis, (now) => {
    if (delay === undefined || now + Duration.toMillis(delay) < maxTime) return Effect.void
    const message = `the delay of a job in ${name} must end before the year 10000, but is ${Duration.format(delay)}`
    return Effect.fail(new PersistedQueue.PersistedQueueError({ message }))
  })

const cleanupOf = (table: JobTable): Store["cleanup"] => ({ failedTimeToLive = Duration.infinity, timeToLive }) =>
  table.cleanup("completed", Duration.toMillis(timeToLive)).pipe(
    Effect.andThen(table.cleanup("failed", Duration.toMillis(failedTimeToLive))),
    Effect.mapError((cause) => new PersistedQueue.PersistedQueueError({ message: "cannot delete old jobs", cause })),
    Effect.asVoid
  )

/** A `take` inside a transaction completes its job in that transaction. Other jobs share their writes. */
const completionOf = (sql: SqlClient.SqlClient, table: JobTable) => {
  const completeTogether = Completions.make(table)
  return (job: Job) =>
    Effect.flatMap(
      Effect.serviceOption(sql.transactionService),
      (transaction) => transaction._tag === "Some" ? table.complete([job]) : completeTogether(job)
    )
}

/** Background work must not inherit a worker's transaction or stale reads. */
const detachment = Effect.fnUntraced(function*(sql: SqlClient.SqlClient) {
  const context = Context.add(Context.omit(sql.transactionService)(yield* Effect.context()), Consistency, {})
  return <A>(work: Effect.Effect<A>) => Effect.setContext(work, context)
})

export const make = Effect.fnUntraced(function*(options: Options) {
  const sql = (yield* SqlClient.SqlClient).withoutTransforms()
  const { expiration, pollInterval, refreshInterval, tableName } = settingsOf(options, sql)
  yield* retryOutages(QueueSchema.ensure(tableName), patience.start)
  const { offer } = yield* PersistedQueue.makeStorageSql({ tableName })
  const table = new JobTable(sql, tableName, expiration)
  yield* QueueMetrics.make(sql, tableName)

  const detached = yield* detachment(sql)
  const [watcher, isolation] = [new DueWatcher(table, pollInterval), yield* Work.currentIsolation]
  const watching = yield* RcRef.make({
    acquire: Effect.forkScoped(
      detached(Effect.raceFirst(watcher.run(), Stream.runDrain(sql.reactive([tableName], watcher.onChange))))
    )
  })
  /** Spares a client without notifications the wait for its own changes. */
  const wake = (queue: string) =>
    sql.afterCommit(Effect.sync(() => {
      watcher.dispatchers.get(queue)?.invalidate()
      watcher.request()
    }))
  const release = (job: Job) => Effect.tap(persist(job, table.release(job), patience.release), watcher.onChange)
  const dispatchers = yield* RcMap.make({
    idleTimeToLive: "30 seconds",
    lookup: Effect.fnUntraced(function*(queue: string) {
      const dispatcher = new Dispatcher({ isolation, pollInterval, queue, release, requestDue: watcher.request, table })
      yield* RcRef.get(watching)
      yield* Effect.forkScoped(detached(dispatcher.run()))
      watcher.dispatchers.set(queue, dispatcher)
      yield* Effect.addFinalizer(() => Effect.sync(() => watcher.dispatchers.delete(queue)))
      return dispatcher
    })
  })

  const complete = completionOf(sql, table)
  const claimOf = (queue: string, job: Job): Work.Claim => ({
    id: job.id,
    attempts: job.attempts,
    text: job.element,
    lease: () => table.lockLifetime,
    renewInterval: refreshInterval,
    renew: detached(Effect.orDie(Effect.retry(table.refresh(job), Schedule.spaced(retryDelay)))),
    settle: (settlement) => {
      if (settlement._tag === "Completed") return persist(job, complete(job), expiration)
      const write = persist(job, writeOf(table, job, settlement), settlement._tag === "Released" ? 0 : expiration)
      return Effect.andThen(write, wake(queue))
    }
  })

  const claim = Effect.fnUntraced(function*({ maxAttempts, name }: Work.TakeOptions, restore: Work.Restore) {
    const dispatcher = yield* RcMap.get(dispatchers, name)
    while (true) {
      const { endTurn, job } = yield* dispatcher.take(restore)
      if (endTurn !== undefined) yield* Effect.addFinalizer(() => Effect.sync(endTurn))
      if (!(job.attempts > maxAttempts)) return claimOf(name, job)
      endTurn?.()
      const why = endTurn === undefined ? `it has already had ${job.attempts - 1} attempts` : Work.leaseExpired
      yield* Work.reportFailure({ kind: "queue", name }, job.id, why)
      yield* persist(job, table.abandon(job, why), expiration)
    }
  })

  return PersistedQueue.PersistedQueueStore.of({
    offer: (job) => checkDelay(job).pipe(Effect.andThen(offer(job)), Effect.andThen(wake(job.name))),
    take: Work.makeTake({ claim, isUndecodable: PersistedQueue.isDeadLetterCause }),
    cleanup: cleanupOf(table)
  })
})
