/**
 * Lets virtual time pass while a test waits.
 *
 * A real file takes real time, and a busy disk takes seconds. So virtual time stands still while Node works on a file.
 * Otherwise the speed of the disk would decide which timeouts expire.
 */
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

const worksOnFile = (): boolean =>
  process.getActiveResourcesInfo().some((name) => name.startsWith("FSReq") || name === "CloseReq")

/** Waits until Node works on no file, and then lets so many milliseconds pass. */
export const pass = Effect.fnUntraced(function*(millis: number) {
  while (worksOnFile()) yield* TestClock.withLive(Effect.sleep(1))
  yield* TestClock.adjust(millis)
})

/** Runs an effect, and lets time pass until it ends. `step` is in milliseconds. */
export const settle = Effect.fnUntraced(function*<A, E, R>(effect: Effect.Effect<A, E, R>, step = 1) {
  const fiber = yield* Effect.forkChild(effect, { startImmediately: true })
  while (fiber.pollUnsafe() === undefined) yield* pass(step)
  return yield* Fiber.join(fiber)
})
