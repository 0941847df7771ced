/** Hashes a captured state for the divergence check, without blocking the event loop. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Checksum from "../../../shared/Checksum.ts"
import type { KeptState } from "../../../StateMachine.ts"
import type { EngineClock } from "../../primitives/engineClock.ts"

/** How long a capture may take to become ready, in milliseconds. */
const readyTimeout = 10_000

/** Hashing sleeps after this many milliseconds of work, so that a large state does not starve other fibers. */
const maxWorkMillis = 2

/** The length of that sleep, as a multiple of the work before it. */
export const sleepFactor = 4

/**
 * The maximum duration recorded for one hashing step, in milliseconds. A longer step probably means that the process
 * was paused. Checks may use 1% of the time, so recording a 10 s pause would suspend them for about 1,000 s.
 */
export const maxStepMillis = 250

/** Hashes a state incrementally. A state that cannot be encoded is skipped, and the next snapshot reports the error. */
export const hashState = (clock: EngineClock, machine: string, state: KeptState) => {
  const hash = Effect.gen(function*() {
    const { ready } = state
    if (ready !== undefined && Option.isNone(yield* Effect.timeoutOption(ready, readyTimeout))) return undefined
    let [sum, size, total, workMillis, startedAt] = [0, 0, 0, 0, clock.now()]
    for (const chunk of state.bytes()) {
      sum = Checksum.crc32(chunk, sum)
      size += chunk.length
      workMillis += Math.min(maxStepMillis, clock.now() - startedAt)
      if (workMillis > maxWorkMillis) {
        total += workMillis
        yield* Effect.sleep(sleepFactor * workMillis)
        workMillis = 0
      } else yield* Effect.yieldNow
      startedAt = clock.now()
    }
    return { hash: [machine, `${state.form} ${size} ${sum}`] as const, took: total + workMillis }
  })
  return Effect.catchDefect(hash, () => Effect.undefined)
}
