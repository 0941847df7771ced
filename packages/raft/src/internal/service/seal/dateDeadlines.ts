/** Recognizes a deadline that is a date, in a service that uses cluster time. It would not pass for decades. */
import { dateAt, type LoggedTime, maxClusterTime } from "../../clocks/calendar.ts"
import { phrases } from "./mistakes.ts"

const year = 365 * 86_400_000

/** September 2020. Lower numbers are durations, such as a lifetime of 50 years. */
const earliest = 1.6e12

/** January 2027, for a log that has no date, or that of a test. */
export const minToday = 1.8e12

/** A test may have moved the cluster time to today. Numbers far beyond today stand for "never", as 100 years do. */
export const isDate = (deadline: number, { date, now }: LoggedTime): boolean =>
  deadline >= earliest && deadline - now >= maxClusterTime &&
  deadline <= Math.max(dateAt(date, now), minToday) + 10 * year

export const describe = (deadline: number): string =>
  `the date ${new Date(deadline).toISOString()}, ${phrases.DateDeadline}, which starts at 0`
