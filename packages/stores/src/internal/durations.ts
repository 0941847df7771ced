/** Converts Effect durations to milliseconds. The cluster stores only finite numbers. */
import * as Duration from "effect/Duration"

/** About 30,000 years, which represents an infinite duration. */
const forever = 1e15

/** Converts a duration that may be infinite. */
export const millisOf = (duration: Duration.Input): number => Math.min(forever, Duration.toMillis(duration))

/** Validates a lock or lease expiration. It must be finite so that an unresponsive process loses what it holds. */
export const expirationOf = (name: string, duration: Duration.Input, min: number): number => {
  const millis = Duration.toMillis(duration)
  if (millis >= min && millis <= forever) return millis
  throw new RangeError(`${name} is ${millis} ms, and must be ${millis < min ? `at least ${min} ms` : "finite"}`)
}
