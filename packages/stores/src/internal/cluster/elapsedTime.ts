/** Tells how much time has passed, although somebody may set the clock of the machine, or send it to sleep. */
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"

/** A time on both clocks of the machine, in milliseconds. */
export type ElapsedTime = readonly [wall: number, monotonic: number]

export const moment: Effect.Effect<ElapsedTime> = Effect.zip(Clock.currentTimeMillis, Monotonic.now)

/** The longer of the times that have passed on the two clocks. */
export const between = ([wall, monotonic]: ElapsedTime, [laterWall, later]: ElapsedTime): number =>
  Math.max(laterWall - wall, later - monotonic)
