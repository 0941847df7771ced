/** Renews the leases of a store's running jobs. New jobs share one timer, so a short job needs no fiber of its own. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Monotonic from "../../shared/Monotonic.ts"

export interface Lease {
  /** How long a renewal lasts, and the delay between renewals, in milliseconds. */
  readonly lease: () => number
  readonly renewInterval: number
  /** Retries until the cluster responds. Returns whether the worker still holds the job. */
  readonly renew: Effect.Effect<boolean>
}

/** After a pause of the process the lease may still be valid, so a renewal always gets this many milliseconds. */
const minRenewalMillis = 5000

/** A job gets its own fiber after at most this many milliseconds. */
const maxDelay = 100

const keepRenewing = Effect.fnUntraced(function*(claim: Lease, start: number, onLost: Effect.Effect<void>) {
  for (let renewedAt = start;; renewedAt = yield* Monotonic.now) {
    const delay = Math.max(0, renewedAt + claim.renewInterval - (yield* Monotonic.now))
    const renewal = yield* Effect.delay(Effect.forkChild(claim.renew), delay)
    const timeLeft = Math.max(minRenewalMillis, renewedAt + claim.lease() - (yield* Monotonic.now))
    yield* Effect.timeoutOrElse(Fiber.await(renewal), { duration: timeLeft, orElse: () => onLost })
    if (!(yield* Fiber.join(renewal))) return yield* onLost
  }
})

/** A timer, with the functions that start the fibers of its jobs. */
interface Timer {
  readonly until: number
  readonly starts: Set<() => void>
}

export class LeaseKeeper {
  private timer: Timer | undefined

  /**
   * Renews a lease that began at `start`, and returns the effect that stops the renewals. Runs `onLost` once another
   * worker has the job, or may have it because no renewal has succeeded.
   */
  keep(claim: Lease, start: number, onLost: Effect.Effect<void>): Effect.Effect<{ stop: Effect.Effect<void> }> {
    return Effect.map(Effect.context<never>(), (context) => {
      const fork = Effect.runForkWith(context)
      const delay = Math.min(maxDelay, claim.renewInterval)
      let renewing: Fiber.Fiber<void> | undefined
      const begin = () => void (renewing = fork(keepRenewing(claim, start, onLost)))
      const running = this.timer !== undefined && this.timer.until <= start + delay ? this.timer : undefined
      const timer = this.timer = running ?? { until: start + delay, starts: new Set() }
      timer.starts.add(begin)
      if (running === undefined) fork(Effect.delay(Effect.sync(() => this.fire(timer)), delay))
      const stop = Effect.suspend(() => {
        timer.starts.delete(begin)
        return renewing === undefined ? Effect.void : Fiber.interrupt(renewing)
      })
      return { stop }
    })
  }

  private fire(timer: Timer): void {
    if (this.timer === timer) this.timer = undefined
    for (const begin of timer.starts) begin()
  }
}
