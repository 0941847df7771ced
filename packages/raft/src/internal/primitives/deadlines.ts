/**
 * Calls functions after a time, unless they are cancelled before.
 *
 * One fiber serves all of them. Almost every request is answered in time, and a timer for each would cost more than the
 * rest of its work. So a call may come up to `longest` milliseconds late.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type * as Scope from "effect/Scope"
import { nowOf } from "../../shared/Monotonic.ts"

const longest = 100

/** How often `hold` looks whether the answer is still wanted, in milliseconds. */
const interval = 250

export class Deadlines {
  private readonly clock: Clock.Clock
  private readonly news = Latch.makeUnsafe()
  /** When to call each function. */
  private readonly waiting = new Map<() => void, number>()

  constructor(clock: Clock.Clock) {
    this.clock = clock
  }

  after(millis: number, call: () => void): void {
    this.waiting.set(call, nowOf(this.clock) + millis)
    this.news.openUnsafe()
  }

  cancel(call: () => void): void {
    this.waiting.delete(call)
  }

  /** Waits until `start` has called its argument, or until the time is over. */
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

  /** Waits for the answer, but returns undefined once `isOver` returns true. Looks at that a few times in a second. */
  hold<A>(answer: Effect.Effect<A>, isOver: () => boolean): Effect.Effect<A | undefined> {
    const over = Effect.callback<undefined>((resume) => {
      const look = () => isOver() ? resume(Effect.undefined) : this.after(interval, look)
      look()
      return Effect.sync(() => this.cancel(look))
    })
    return Effect.raceFirst(over, answer)
  }

  /** Waits for the next deadline, and calls what is due. */
  readonly turn: Effect.Effect<void> = Effect.suspend(() => {
    const time = nowOf(this.clock)
    let next = time + longest
    for (const [call, at] of this.waiting) {
      if (at > time) next = Math.min(next, at)
      else if (this.waiting.delete(call)) call()
    }
    if (this.waiting.size > 0) return Effect.sleep(Math.ceil(next - time))
    this.news.closeUnsafe()
    return this.news.await
  })
}

/** Works until the scope closes. */
export const make: Effect.Effect<Deadlines, never, Scope.Scope> = Effect.gen(function*() {
  const deadlines = new Deadlines(yield* Clock.Clock)
  yield* Effect.forkScoped(Effect.forever(deadlines.turn), { startImmediately: true })
  return deadlines
})
