/** Lowers `entriesKept` for a snapshot of a state that the log no longer leads to. */
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import type { State } from "../../../engine/data/State.ts"

/** One lock per node, because overlapping calls would restore each other's settings. */
const locks = new WeakMap<object, Semaphore.Semaphore>()

/** Snapshots keep at most `limit` entries while `effect` runs. */
export const keepingEntries = (current: { state: State }, limit: number, effect: Effect.Effect<unknown>) => {
  const lock = locks.get(current) ?? Semaphore.makeUnsafe(1)
  locks.set(current, lock)
  return lock.withPermit(Effect.gen(function*() {
    const { settings } = current.state
    current.state = { ...current.state, settings: { ...settings, entriesKept: Math.min(settings.entriesKept, limit) } }
    // A snapshot's result resumes this fiber in the middle of a loop iteration.
    yield* Effect.andThen(effect, Effect.yieldNow)
    current.state = { ...current.state, settings }
  }))
}
