/** Converts durations to milliseconds. The cluster stores only finite numbers. */
import * as Millis from "effect-raft/shared/Millis"
import * as Duration from "effect/Duration"

/** About 30,000 years, which represents an infinite duration. */
const forever = 1e15

/**
 * Converts a possibly infinite duration that Effect supplies. The result is not rounded, because refill rates can be
 * fractional.
 */
export const millisOf = (duration: Duration.Duration): number => Math.min(forever, Duration.toMillis(duration))

const atLeast = (name: string, duration: Duration.Input, min: number): number => {
  const millis = Millis.ofUnsafe(duration)
  if (millis >= min) return millis
  throw new RangeError(`${name} is ${millis} ms, and must be at least ${min} ms`)
}

/** Validates a retention option, which may be infinite. A negative retention counts as 0. */
export const retentionOf = (name: string, duration: Duration.Input): number =>
  Math.min(forever, atLeast(name, Math.max(0, Millis.ofUnsafe(duration)), 0))

/** Validates a lock or lease expiration. It must be finite so that an unresponsive process loses what it holds. */
export const expirationOf = (name: string, duration: Duration.Input, min: number): number => {
  const millis = atLeast(name, duration, min)
  if (millis <= forever) return millis
  throw new RangeError(`${name} is ${millis} ms, and must be finite`)
}
