/** Measures elapsed time safely across wall clock adjustments and system suspend. */
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"

/** A reading of the wall clock and the monotonic clock, in milliseconds. */
export type ElapsedTime = readonly [wall: number, monotonic: number]

export const readClocks: Effect.Effect<ElapsedTime> = Effect.zip(Clock.currentTimeMillis, Monotonic.now)

/** Returns the larger of the elapsed times on the two clocks. */
export const elapsedBetween = ([wall, monotonic]: ElapsedTime, [laterWall, later]: ElapsedTime): number =>
  Math.max(laterWall - wall, later - monotonic)
