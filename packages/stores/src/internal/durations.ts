/** Durations of Effect in milliseconds. The cluster stores finite numbers alone. */
import * as Duration from "effect/Duration"

/** Some 30,000 years, which stand for an infinite duration. */
const forever = 1e15

/** A duration that may be infinite. */
export const millisOf = (duration: Duration.Input): number => Math.min(forever, Duration.toMillis(duration))

/** An option after which something is taken from a process that is silent, so it has to end. */
export const expirationOf = (name: string, duration: Duration.Input, least: number): number => {
  const millis = Duration.toMillis(duration)
  if (millis >= least && millis <= forever) return millis
  throw new RangeError(`${name} is ${millis} ms, and must be ${millis < least ? `at least ${least} ms` : "finite"}`)
}
