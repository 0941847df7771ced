/**
 * Wakes the loop at the deadline that the engine names.
 *
 * Each message of a leader postpones the deadline. That happens often, so the timer only notes a later deadline. When
 * the sleep ends at the old deadline, the timer sleeps again until the new one. An earlier deadline interrupts the
 * sleep at once.
 */
import * as Effect from "effect/Effect"
import * as FiberHandle from "effect/FiberHandle"
import type { EngineClock } from "./engineClock.ts"

export interface Timer {
  /** Milliseconds on the clock of the engine; infinity for never. */
  readonly set: (deadline: number) => void
}

/** A sleep that was over later than it should. */
export interface Late {
  readonly begin: number
  readonly millis: number
}

/** The longest sleep, in milliseconds. Timers of the platform overflow at 2³¹ ms. */
const longest = 3_600_000

export const make = Effect.fnUntraced(function*(
  clock: EngineClock,
  fire: () => void,
  onSlept: (late: Late) => Effect.Effect<void> | undefined = () => undefined
) {
  const run = yield* FiberHandle.makeRuntime<never, never, void>()
  let deadline = Number.POSITIVE_INFINITY
  let sleepingUntil = Number.POSITIVE_INFINITY

  const sleep: Effect.Effect<void> = Effect.suspend(() => {
    const left = deadline - clock.now()
    sleepingUntil = left > 0 ? deadline : Number.POSITIVE_INFINITY
    if (left === Number.POSITIVE_INFINITY) return Effect.void
    if (left > 0) return sleepFor(Math.min(longest, Math.ceil(left)))
    deadline = Number.POSITIVE_INFINITY // The loop sets the next one after its turn.
    return Effect.sync(fire)
  })

  const sleepFor = (millis: number): Effect.Effect<void> => {
    const begin = clock.now()
    return Effect.flatMap(Effect.sleep(millis), () => {
      const told = onSlept({ begin, millis: clock.now() - begin - millis })
      return told === undefined ? sleep : Effect.andThen(told, sleep)
    })
  }

  const timer: Timer = {
    set: (next) => {
      deadline = next
      if (next < sleepingUntil) run(sleep)
    }
  }
  return timer
})
