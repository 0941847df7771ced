/** The interval at which a watch reruns its query although the state has not changed. */
import type * as Duration from "effect/Duration"
import * as Millis from "./Millis.ts"

const min = 100
const max = 86_400_000

/** The interval of a query that takes `now`, unless its watch sets one. In milliseconds. */
export const byDefault = 1000

export const isValid = (millis: unknown): millis is number =>
  typeof millis === "number" && millis >= min && millis <= max

/** Converts the option to milliseconds. Throws if it is out of range. */
export const toMillis = (interval: Duration.Input | undefined): number | undefined => {
  if (interval === undefined) return undefined
  const millis = Millis.of(interval)
  if (isValid(millis)) return millis
  const given = Number.isNaN(millis) ? String(interval) : `${millis} ms`
  throw new RangeError(`the refreshInterval of a watch must be a duration from ${min} ms to 1 day, but is ${given}`)
}
