/** Hashes a captured state for the divergence check, without blocking the event loop. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Checksum from "../../../shared/Checksum.ts"
import type { KeptState } from "../../../StateMachine.ts"
import type { WorkMeter } from "../../clocks/timeBudget.ts"

/** How long a capture may take to become ready, in milliseconds. */
const readyTimeout = 10_000

/** Hashing sleeps after this many milliseconds of work, so that a large state does not starve other fibers. */
const maxWorkMillis = 2

/** The length of that sleep, as a multiple of the work before it. */
export const sleepFactor = 4

/** Runs before each hash. Work takes no virtual time, so a simulation of a large state provides a sleep. */
export const HashDelay = Context.Reference<Effect.Effect<void>>("effect-raft/HashDelay", {
  defaultValue: () => Effect.void
})

/**
 * Hashes a state incrementally. While `isAwaited`, it only yields between chunks, and does not sleep. A state that
 * cannot be encoded is skipped, and the next snapshot reports the error.
 */
export const hashState = (machine: string, state: KeptState, meter: WorkMeter, isAwaited: () => boolean) => {
  const hash = Effect.gen(function*() {
    const { ready } = state
    if (ready !== undefined && Option.isNone(yield* Effect.timeoutOption(ready, readyTimeout))) return undefined
    yield* yield* HashDelay
    let sum = 0
    let size = 0
    let restedAt = meter.millis
    for (const chunk of meter.steps(() => state.bytes())) {
      sum = meter.step(() => Checksum.crc32(chunk, sum))
      size += chunk.length
      const worked = meter.millis - restedAt
      if (worked > maxWorkMillis) restedAt = meter.millis
      yield* worked > maxWorkMillis && !isAwaited() ? Effect.sleep(sleepFactor * worked) : Effect.yieldNow
    }
    return [machine, `${state.form} ${size} ${sum}`] as const
  })
  return Effect.catchDefect(hash, () => Effect.undefined)
}
