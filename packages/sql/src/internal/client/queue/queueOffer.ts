/** The `offer` of `SqlQueue`. Ordinary jobs share their writes, and Effect's SQL store writes the others. */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as Result from "effect/Result"
import type { SqlClient, SqlError } from "effect/sql"
import type { DueWatcher } from "./dueWatcher.ts"
import { type JobTable, lengthOf, maxTime, type NewJob } from "./jobTable.ts"
import * as MergedOffers from "./mergedOffers.ts"
import type { SharedWrite } from "./sharedWrite.ts"

type Store = PersistedQueue.PersistedQueueStore["Service"]

type Offer = Parameters<Store["offer"]>[0]

/** A job with more characters is written alone, so that a shared write stays below the size limit of a command. */
const maxSharedLength = 16 * 1024

/** SQLite has no date after the year 9999. Effect's store would insert nothing, and report a success. */
const checkDelay = ({ delay, name }: Offer) =>
  Effect.flatMap(Clock.currentTimeMillis, (now) => {
    if (delay === undefined || now + Duration.toMillis(delay) < maxTime) return Effect.void
    const message = `the delay of a job in ${name} must end before the year 10000, but is ${Duration.format(delay)}`
    return Effect.fail(new PersistedQueue.PersistedQueueError({ message }))
  })

/** Returns undefined for a job that Effect's store has to write, or to reject. */
const ordinaryJobOf = ({ deduplicate, delay, element, id, name }: Offer): NewJob | undefined => {
  if (delay !== undefined || deduplicate === "untilExecuted") return undefined
  const text = Result.getOrUndefined(Result.try(() => JSON.stringify(element)))
  const job = text === undefined ? undefined : { id, queue: name, element: text }
  return job !== undefined && lengthOf(job) <= maxSharedLength ? job : undefined
}

/** The error that Effect's store returns. */
const failed = (error: SqlError.SqlError) => {
  const message = "Failed to offer element to persisted queue"
  return Effect.fail(new PersistedQueue.PersistedQueueError({ message, cause: Cause.fail(error) }))
}

interface Options {
  readonly sql: SqlClient.SqlClient
  /** Effect's SQL store. */
  readonly store: Store
  readonly table: JobTable
  readonly shared: SharedWrite
  readonly watcher: DueWatcher
}

export const make = ({ shared, sql, store, table, watcher }: Options): Store["offer"] => {
  const offerAlone = (offer: Offer) => {
    const wake = Effect.sync(() => offer.delay === undefined ? watcher.expectJob(offer.name) : watcher.wake(offer.name))
    return checkDelay(offer).pipe(Effect.flatMap(() => store.offer(offer)), Effect.flatMap(() => sql.afterCommit(wake)))
  }
  const offerIn = MergedOffers.make(sql, table)
  const currentTransaction = Effect.serviceOption(sql.transactionService)
  return (offer) =>
    Effect.flatMap(currentTransaction, (transaction) => {
      const job = ordinaryJobOf(offer)
      const alone = offerAlone(offer)
      if (job === undefined) return alone
      const offered = transaction._tag === "Some" ? offerIn(transaction.value, job, alone) : shared.offer(job, alone)
      return Effect.catchTag(Effect.asVoid(offered), "SqlError", failed)
    })
}
