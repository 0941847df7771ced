/**
 * Cancellable timeouts that share one fiber.
 *
 * Almost every request completes in time, and a timer per request would cost more than the request itself. The drawback
 * of sharing a fiber is that a callback may run up to `maxSleep` milliseconds late.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type * as Scope from "effect/Scope"
import { nowOf } from "../../shared/Monotonic.ts"

const maxSleep = 100

/** How often `hold` checks whether the result is still needed, in milliseconds. */
const interval = 250

export class Deadlines {
  private readonly clock: Clock.Clock
  private readonly wakeUp = Latch.makeUnsafe()
  /** The deadline of each callback. */
  private readonly waiting = new Map<() => void, number>()

  constructor(clock: Clock.Clock) {
    this.clock = clock
  }

  after(millis: number, call: () => void): void {
    this.waiting.set(call, nowOf(this.clock) + millis)
    this.wakeUp.openUnsafe()
  }

  cancel(call: () => void): void {
    this.waiting.delete(call)
  }

  /** Runs `start`, then waits until `finish` is called or the timeout expires. */
  wait(millis: number, start: (finish: () => void) => void): Effect.Effect<void> {
    return Effect.callback((resume) => {
      const finish = () => {
        this.cancel(finish)
        resume(Effect.void)
      }
      this.after(millis, finish)
      start(finish)
      return Effect.sync(() => this.cancel(finish))
    })
  }

  /** Waits for `result`, but returns undefined once `isCancelled` returns true. Polls every `interval`. */
  hold<A>(result: Effect.Effect<A>, isCancelled: () => boolean): Effect.Effect<A | undefined> {
    const cancelled = Effect.callback<undefined>((resume) => {
      const poll = () => isCancelled() ? resume(Effect.undefined) : this.after(interval, poll)
      poll()
      return Effect.sync(() => this.cancel(poll))
    })
    return Effect.raceFirst(cancelled, result)
  }

  /** One iteration: runs the callbacks that are due, then waits for the next deadline. */
  readonly tick: Effect.Effect<void> = Effect.suspend(() => {
    const time = nowOf(this.clock)
    let next = time + maxSleep
    for (const [call, at] of this.waiting) {
      if (at > time) next = Math.min(next, at)
      else if (this.waiting.delete(call)) call()
    }
    if (this.waiting.size > 0) return Effect.sleep(Math.ceil(next - time))
    this.wakeUp.closeUnsafe()
    return this.wakeUp.await
  })
}

/** Creates a `Deadlines` whose fiber runs until the scope closes. */
export const make: Effect.Effect<Deadlines, never, Scope.Scope> = Effect.gen(function*() {
  const deadlines = new Deadlines(yield* Clock.Clock)
  yield* Effect.forkScoped(Effect.forever(deadlines.tick), { startImmediately: true })
  return deadlines
})
