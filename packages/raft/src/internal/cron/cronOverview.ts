/** What an operator sees of the cron jobs, and how to retry or delete failed occurrences. */
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import type { ReadOptions } from "../../Raft.ts"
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

/** Only the job's worker writes the record, so a deleted failure is hidden until later failures displace it. */
const recordOf = Effect.fnUntraced(function*(name: string, options?: ReadOptions) {
  const record = yield* read(CronRecord.record, name, options)
  const deletions = record.failures.length === 0 ? [] : yield* read(CronRecord.deletions, name, options)
  return { ...record, failures: record.failures.filter((failure) => !CronRecord.isRequested(failure, deletions)) }
})

export const describe = Effect.fnUntraced(function*(name: string, options: ReadOptions = stale) {
  const { isFinished, isRunning } = yield* (yield* ReplicatedCron).Status({ name }, options)
  const record = yield* recordOf(name, options)
  const requests = yield* read(CronRecord.requests, name, options)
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
  const names = [
    job,
    ...[CronRecord.record, CronRecord.requests, CronRecord.deletions].map(({ nameOf }) => nameOf(job))
  ]
  const seen = yield* Effect.forEach(names, (name) => Effect.map(service.Status({ name }, stale), withoutDate))
  const changes = names.map((name, index) =>
    until(name, (status) => !Equal.equals(withoutDate(status), seen[index]), stale)
  )
  return { changed: Effect.ignore(Effect.raceAllFirst(changes)) }
})

export const jobs = ReplicatedCron.use((service) =>
  Effect.flatMap(service.Names(undefined, stale), Effect.forEach((name) => describe(name)))
)

/** Returns undefined if no job has this name. */
export const find = Effect.fnUntraced(function*(name: string) {
  const names = yield* ReplicatedCron.use((service) => service.Names())
  return names.includes(name) ? yield* describe(name, { consistency: "linearizable" }) : undefined
})

/** Adds failures to a list of the operator, and drops those that the record has lost. Returns how many were found. */
const addTo = Effect.fnUntraced(function*(list: typeof CronRecord.requests, name: string, ids: ReadonlyArray<string>) {
  const { failures } = yield* read(CronRecord.record, name)
  const found = failures.filter(({ at }) => ids.includes(idOf(at)))
  if (found.length === 0) return 0
  const before = yield* read(list, name)
  const wanted = failures.filter((failure) => found.includes(failure) || CronRecord.isRequested(failure, before))
  yield* write(list, name, wanted.map(({ at, failedAt }) => ({ at, failedAt })))
  return found.length
})

/** Asks the job's processes to run failed occurrences again. Returns how many of them were found. */
export const retry = Effect.fnUntraced(function*(name: string, ids: ReadonlyArray<string>) {
  const kept = (yield* recordOf(name)).failures.map(({ at }) => idOf(at))
  return yield* addTo(CronRecord.requests, name, ids.filter((id) => kept.includes(id)))
})

/** Deletes failed occurrences, except those that are about to run again. Returns how many were deleted. */
export const remove = Effect.fnUntraced(function*(name: string, ids: ReadonlyArray<string>) {
  const failed = (yield* find(name))?.failures.map(({ id }) => id) ?? []
  return yield* addTo(CronRecord.deletions, name, ids.filter((id) => failed.includes(id)))
})
