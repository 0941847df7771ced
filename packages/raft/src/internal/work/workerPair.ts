/**
 * One worker of a queue, as two loops that take turns. While one loop records its job's success, the other already asks
 * for the next job, so that a store can write both together. That job starts only after the first is settled.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { type Gate, graceful } from "./shutdown.ts"

/** Takes, runs and settles one job. `onSuccess` lets the other loop take the next one. */
type TakeNext<R> = (gate: Gate, onSuccess: () => void) => Effect.Effect<unknown, never, R>

interface Loop {
  readonly mayTake: Latch.Latch
  /** Closed from a job's success until it is recorded. */
  readonly isSettled: Latch.Latch
}

const makeLoop = (isFirst: boolean): Loop => ({ mayTake: Latch.makeUnsafe(isFirst), isSettled: Latch.makeUnsafe(true) })

export const run = <R>(shutdownTimeout: number, takeNext: TakeNext<R>): Effect.Effect<void, never, R> => {
  const runLoop = (own: Loop, other: Loop) =>
    graceful(shutdownTimeout, (gate) => {
      const afterOther = { ...gate, enter: other.isSettled.whenOpen(gate.enter) }
      const handOver = () => {
        own.isSettled.closeUnsafe()
        own.mayTake.closeUnsafe()
        other.mayTake.openUnsafe()
      }
      return own.mayTake.await.pipe(
        Effect.flatMap(() => gate.isStopping() ? Effect.never : takeNext(afterOther, handOver)),
        Effect.andThen(gate.leave),
        Effect.map(() => own.isSettled.openUnsafe()),
        Effect.forever
      )
    })
  return Effect.suspend(() => {
    const first = makeLoop(true)
    const second = makeLoop(false)
    return Effect.all([runLoop(first, second), runLoop(second, first)], { concurrency: 2, discard: true })
  })
}
