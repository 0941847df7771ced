/** The date at which a simulated cluster starts. */
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"

export interface StartDate {
  /**
   * What all clocks show at the start, such as `"2027-01-01"`, a `Date` or Unix milliseconds. Default: 1970-01-01.
   */
  readonly startDate?: DateTime.DateTime.Input | undefined
}

/** Returns the start in Unix milliseconds. Throws if it is invalid. */
export const startOf = ({ startDate = 0 }: StartDate): number => {
  const millis = Option.match(DateTime.make(startDate), { onNone: () => Number.NaN, onSome: DateTime.toEpochMillis })
  if (Number.isSafeInteger(millis) && millis >= 0) return millis
  throw new Error(`startDate must be a date in 1970 or later, but is ${String(startDate)}`)
}
