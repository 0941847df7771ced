/**
 * What the workers of a cron job record beside its claims: the current run, the last success, and the failed
 * and the skipped occurrences.
 *
 * `Register` stores any text under a name, so each record is the JSON "schedule" of a reserved name. That needs no
 * further state. Only the holder of the job's claim writes the record. An operator's requests have a name of their own,
 * so neither overwrites the other.
 */
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"

/** Times are Unix times in milliseconds. */
const Failure = Schema.Struct({ at: Schema.Int, failedAt: Schema.Int, why: Schema.String })
export type Failure = typeof Failure.Type

const Run = Schema.Struct({
  /** The claim, and its occurrence. They differ for a retry, which claims the millisecond after the last claim. */
  claim: Schema.Int,
  at: Schema.Int,
  startedAt: Schema.Int,
  /**
   * How many workers have started the run, and have neither ended nor released it. All but the current one have died.
   */
  unreleased: Schema.Int,
  hasEnded: Schema.Boolean
})
export type Run = typeof Run.Type

/** The occurrences between these times were skipped; see `cronGaps.ts`. A command reads it, so it must not change. */
const Gap = Schema.Struct({ from: Schema.Int, to: Schema.Int })
export type Gap = typeof Gap.Type

const CronRecord = Schema.Struct({
  run: Schema.optionalKey(Run),
  lastSuccess: Schema.optionalKey(Schema.Int),
  /** Oldest first. */
  failures: Schema.Array(Failure),
  /** Oldest first. */
  gaps: Schema.optionalKey(Schema.Array(Gap))
})
export type CronRecord = typeof CronRecord.Type

/**
 * The `failedAt` of each failure that an operator wants to run again. A failure with a later time needs a new request.
 */
const Requests = Schema.Array(Schema.Struct({ at: Schema.Int, failedAt: Schema.Int }))
export type Requests = typeof Requests.Type

/** A record keeps this many failures, and this many characters of each cause. */
export const limits = { failures: 32, why: 500 }

const prefix = "effect-raft/"

export const isReserved = (name: string): boolean =>
  name.startsWith(`${prefix}record `) || name.startsWith(`${prefix}retry `)

const stored = <A, I>(kind: string, schema: Schema.Codec<A, I>, empty: A) => {
  const json = Schema.fromJsonString(schema)
  return {
    nameOf: (job: string): string => `${prefix}${kind} ${job}`,
    decode: (text: string): A => Option.getOrElse(Schema.decodeOption(json)(text), () => empty),
    encode: (value: A): string => JSON.stringify(value)
  }
}

export const record = stored<CronRecord, CronRecord>("record", CronRecord, { failures: [] })
export const requests = stored<Requests, Requests>("retry", Requests, [])

/** The failures that an operator has deleted. The name has the prefix of a record, so that 0.13.0 reserves it too. */
export const deletions = stored<Requests, Requests>(`record ${prefix}deleted`, Requests, [])

export const isRequested = (failure: Failure, wanted: Requests): boolean =>
  wanted.some(({ at, failedAt }) => at === failure.at && failedAt === failure.failedAt)

/** Records the end of a run at `time`. `why` is undefined after a success. */
export const ended = (before: CronRecord, run: Run, time: number, why: string | undefined): CronRecord => {
  const others = before.failures.filter(({ at }) => at !== run.at)
  const after = { ...before, run: { ...run, hasEnded: true } }
  if (why === undefined) return { ...after, lastSuccess: time, failures: others }
  // A request must not match the failure of the run that it has caused, whatever the machines' clocks say.
  const failedAt = Math.max(time, ...before.failures.map((failure) => failure.failedAt + 1))
  return {
    ...after,
    failures: [...others, { at: run.at, failedAt, why: why.slice(0, limits.why) }].slice(-limits.failures)
  }
}
