/** The runs of jobs and cron occurrences, from the journal that each process of `App.ts` writes. */
import { Schema } from "effect"
import { readFileSync } from "node:fs"

/** One line of a journal. A run that is interrupted or fails has only its start. */
export const Entry = Schema.Struct({ key: Schema.String, phase: Schema.Literals(["start", "end"]), at: Schema.Finite })

/** One process of a member, from its start to its exit. */
export interface Lifetime {
  readonly journal: string
  /** Whether its work may run again. A member that is removed while it runs cannot record its results. */
  mayRepeat: boolean
  /** The Unix time of its SIGTERM. */
  stoppedAt?: number
}

export interface Run {
  /** The key of the request that offered the job, or `cron-TIME`. */
  readonly key: string
  readonly start: number
  readonly end: number | undefined
  readonly lifetime: Lifetime
}

const decodeEntry = Schema.decodeSync(Schema.fromJsonString(Entry))

const runsOf = (lifetime: Lifetime): ReadonlyArray<Run> => {
  // The last line is empty, or still being written.
  const entries = readFileSync(lifetime.journal, "utf8").split("\n").slice(0, -1).map((line) => decodeEntry(line))
  return [...Map.groupBy(entries, ({ key }) => key)].flatMap(([key, own]) =>
    own.flatMap(({ at, phase }, index) => {
      const next = own[index + 1]
      return phase === "start" ? [{ key, start: at, end: next?.phase === "end" ? next.at : undefined, lifetime }] : []
    })
  )
}

/** All runs so far, in the order of their starts. */
export const read = (lifetimes: ReadonlyArray<Lifetime>): ReadonlyArray<Run> =>
  lifetimes.flatMap(runsOf).sort((one, other) => one.start - other.start)

/** The keys that ran again after a run in a process that must repeat nothing. */
export const repeated = (runs: ReadonlyArray<Run>): ReadonlyArray<string> =>
  [...Map.groupBy(runs, ({ key }) => key)]
    .filter(([, own]) => own.slice(0, -1).some(({ lifetime }) => !lifetime.mayRepeat))
    .map(([key]) => key)

/** The runs that were in progress when such a process received SIGTERM, at `since` or later. */
export const atShutdown = (runs: ReadonlyArray<Run>, since: number): ReadonlyArray<Run> =>
  runs.filter(({ end = Infinity, lifetime: { mayRepeat, stoppedAt = -Infinity }, start }) =>
    !mayRepeat && stoppedAt >= since && start <= stoppedAt && stoppedAt < end
  )

/** The period of the cron job in `App.ts`, in milliseconds. */
const cronPeriod = 2000

/**
 * The keys of the cron occurrences that must finish: all from the first that has started, and one more, to show that
 * the job still runs. The limit is not the present, because the job falls behind its schedule on a busy machine.
 */
export const occurrences = (runs: ReadonlyArray<Run>, now: number): ReadonlyArray<string> => {
  const times = runs.flatMap(({ key }) => key.startsWith("cron-") ? [Number(key.slice("cron-".length))] : [])
  const next = (times.length === 0 ? now - now % cronPeriod : Math.max(...times)) + cronPeriod
  const first = Math.min(next, ...times)
  return Array.from({ length: (next - first) / cronPeriod + 1 }, (_, index) => `cron-${first + index * cronPeriod}`)
}
