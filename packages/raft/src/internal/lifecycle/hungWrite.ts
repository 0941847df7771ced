/**
 * Lets a node stop although a write to its log never returns, as with a custom storage whose database has gone away.
 * The node has not acknowledged that write, so leaving it behind is like a crash during the write.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { EngineClock } from "../clocks/engineClock.ts"
import type { LogWriter } from "../driver/logWriter.ts"

/** The least time that a stopping node gives a write, in milliseconds. */
const minTimeout = 5000

const pollMillis = 500

export type UnlessHung = ReturnType<typeof make>

/** `settings` are the user's timeouts, each of which extends the time for a write. */
export const make = (writer: LogWriter, clock: EngineClock, settings: ReadonlyArray<number>) => {
  const timeout = Math.max(minTimeout, ...settings)
  let isAbandoned = false
  const isHung = () => isAbandoned || clock.now() - (writer.busySince() ?? Infinity) >= timeout

  const abandonOnceHung = Effect.gen(function*() {
    do yield* Effect.sleep(pollMillis)
    while (!isHung())
    if (isAbandoned) return
    isAbandoned = true
    writer.abandon()
    yield* Effect.logError(
      `a write to the log has not finished within ${timeout} ms, so the node stops without it. ` +
        "Check the storage, and restart the process before you use it again"
    )
  })

  return {
    /** Runs a step of the shutdown, which may need the same storage, until it ends or a write hangs. */
    step: (step: Effect.Effect<void>): Effect.Effect<void> =>
      Effect.flatMap(
        Effect.forkDetach(step, { startImmediately: true }),
        (fiber) =>
          fiber.pollUnsafe() ??
            Effect.raceFirst(Fiber.join(fiber), Effect.map(abandonOnceHung, () => fiber.interruptUnsafe()))
      ),

    /** Runs a task that finishes its writes when it is interrupted, and waits for that unless a write hangs. */
    task: <E>(task: Effect.Effect<never, E>): Effect.Effect<never, E> =>
      Effect.acquireUseRelease(
        Effect.forkDetach(task, { startImmediately: true }),
        Fiber.join,
        (fiber) => Effect.raceFirst(Fiber.interrupt(fiber), abandonOnceHung)
      )
  }
}
