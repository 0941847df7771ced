/** The date at which a simulated cluster starts. */
import * as DateText from "effect-raft/shared/DateText"
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"

export interface StartDate {
  /**
   * What all clocks show at the start, as ISO 8601 such as `"2027-01-01"`, a `Date` or Unix milliseconds. Default:
   * 1970-01-01.
   */
  readonly startDate?: DateTime.DateTime.Input | undefined
}

/** Returns the start in Unix milliseconds. Throws if it is invalid. */
export const startOf = ({ startDate = 0 }: StartDate): number => {
  const date = typeof startDate === "string" ? DateText.parse(startDate) : DateTime.make(startDate)
  const millis = Option.match<DateTime.DateTime, number>(date, {
    onNone: () => Number.NaN,
    onSome: DateTime.toEpochMillis
  })
  if (Number.isSafeInteger(millis) && millis >= 0) return millis
  throw new Error(`startDate must be a date in 1970 or later, in ISO 8601 if it is text, but is ${String(startDate)}`)
}
