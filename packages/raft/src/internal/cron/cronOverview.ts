/** What an operator sees of the cron jobs, and the retry of a failed occurrence. */
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import { read, until, write } from "./cronClient.ts"
import { idOf } from "./cronOccurrences.ts"
import * as CronRecord from "./cronRecord.ts"
import { ReplicatedCron } from "./cronService.ts"
import type { DatedStatus } from "./cronState.ts"

/** Times are Unix times in milliseconds. */
export interface CronJob {
  readonly name: string
  readonly isRunning: boolean
  /** How many occurrences wait for a process: an unfinished one, and the failed ones that an operator has retried. */
  readonly waiting: number
  readonly lastSuccess: number | undefined
  /** The failed occurrences that are kept, oldest first. `id` is the scheduled time. */
  readonly failures: ReadonlyArray<{ readonly id: string; readonly failedAt: number; readonly why: string }>
}

/** A member serves the overview from its own state, so that it needs no quorum. */
const stale = { consistency: "stale" } as const

export const describe = Effect.fnUntraced(function*(name: string) {
  const { isFinished, isRunning } = yield* (yield* ReplicatedCron).Status({ name }, stale)
  const record = yield* read(CronRecord.record, name, stale)
  const requests = yield* read(CronRecord.requests, name, stale)
  const current = isFinished ? undefined : record.run?.at
  const others = record.failures.filter(({ at }) => at !== current)
  const failed = others.filter((failure) => !CronRecord.isRequested(failure, requests))
  const job: CronJob = {
    name,
    isRunning,
    waiting: Number(!isFinished && !isRunning) + others.length - failed.length,
    lastSuccess: record.lastSuccess,
    failures: failed.map(({ at, failedAt, why }) => ({ id: idOf(at), failedAt, why }))
  }
  return job
})

/** The date advances without a change of the job. */
const withoutDate = (status: typeof DatedStatus.Type) => ({ ...status, date: 0 })

/** Returns `changed`, which waits until the state behind `describe` differs from the current one. */
export const nextChange = Effect.fnUntraced(function*(job: string) {
  const service = yield* ReplicatedCron
  const names = [job, CronRecord.record.nameOf(job), CronRecord.requests.nameOf(job)]
  const seen = yield* Effect.forEach(names, (name) => Effect.map(service.Status({ name }, stale), withoutDate))
  const changes = names.map((name, index) =>
    until(name, (status) => !Equal.equals(withoutDate(status), seen[index]), stale)
  )
  return { changed: Effect.ignore(Effect.raceAllFirst(changes)) }
})

export const jobs = ReplicatedCron.use((service) =>
  Effect.flatMap(service.Names(undefined, stale), Effect.forEach((name) => describe(name)))
)

/** Asks the job's processes to run a failed occurrence again. Returns false if the job has no failure with this ID. */
export const retry = Effect.fnUntraced(function*(name: string, id: string) {
  const { failures } = yield* read(CronRecord.record, name)
  if (!failures.some(({ at }) => idOf(at) === id)) return false
  const before = yield* read(CronRecord.requests, name)
  const wanted = failures.filter((failure) => idOf(failure.at) === id || CronRecord.isRequested(failure, before))
  yield* write(CronRecord.requests, name, wanted.map(({ at, failedAt }) => ({ at, failedAt })))
  return true
})
