/**
 * The occurrences that a job has skipped. A clock that is ahead skips occurrences that are still to come. Once it is
 * corrected, the date is in that gap, and the job returns to the gap's start.
 *
 * A job never returns further. Otherwise a machine that boots in 1970 would repeat the job's history.
 */
import type * as Cron from "effect/Cron"
import { clockTolerance } from "../clocks/wallClock.ts"
import { after } from "./cronOccurrences.ts"
import type { CronRecord, Gap } from "./cronRecord.ts"

const maxGaps = 16

/** The gap that a job leaves if its next run after `from` is the occurrence `at`. */
export const before = (cron: Cron.Cron, from: number, at: number): Gap | undefined =>
  after(cron, from) < at ? { from, to: at } : undefined

/**
 * Records the start of the claim `at`. Gaps that end later were left by a job that has since returned. Beyond the
 * limit, the gap that is shortest for its age goes, so that later skips under a wrong clock do not displace its gap.
 */
export const withClaim = (record: CronRecord, at: number, gap: Gap | undefined): CronRecord => {
  if (record.gaps === undefined && gap === undefined) return record
  const gaps = [...(record.gaps ?? []).filter(({ to }) => to <= (gap?.from ?? at)), ...gap === undefined ? [] : [gap]]
  const weights = gaps.map(({ from, to }) => (to - from) / (at - from))
  return { ...record, gaps: gaps.length > maxGaps ? gaps.toSpliced(weights.indexOf(Math.min(...weights)), 1) : gaps }
}

/** Whether a job that has reached `last` should return, if the date is `time`. Within the tolerated skew it waits. */
export const covers = ({ gaps = [] }: CronRecord, last: number, time: number): boolean =>
  last > time + clockTolerance && gaps.some(({ from, to }) => from <= time && time < to)

/** When a clock that is behind enters the next gap, or `Infinity`. */
export const nextStart = ({ gaps = [] }: CronRecord, time: number): number =>
  gaps.find(({ from }) => from > time)?.from ?? Infinity
