/**
 * Advances virtual time while a test waits.
 *
 * File I/O takes real time, even seconds on a busy disk, so virtual time is paused while any is in flight. Otherwise
 * disk speed would determine which timeouts expire.
 */
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

const hasPendingFileIo = (): boolean =>
  process.getActiveResourcesInfo().some((name) => name.startsWith("FSReq") || name === "CloseReq")

/** Waits until no file I/O is in flight, then advances virtual time by `millis`. */
export const pass = Effect.fnUntraced(function*(millis: number) {
  while (hasPendingFileIo()) yield* TestClock.withLive(Effect.sleep(1))
  yield* TestClock.adjust(millis)
})

/** Runs an effect and advances virtual time until it completes. `step` is in milliseconds. */
export const settle = Effect.fnUntraced(function*<A, E, R>(effect: Effect.Effect<A, E, R>, step = 1) {
  const fiber = yield* Effect.forkChild(effect, { startImmediately: true })
  while (fiber.pollUnsafe() === undefined) yield* pass(step)
  return yield* Fiber.join(fiber)
})
