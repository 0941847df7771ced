/**
 * Keeps suspects apart. A suspect is work whose previous attempt ended with an expired lease, so it may have killed its
 * process.
 *
 * Suppose that a job exhausts the heap while seven others run beside it. All eight leases expire together. If one
 * process took them all again, the seven would use up their attempts too. A process therefore runs one suspect at a
 * time, of any kind. Other work continues beside it, and becomes a suspect itself if the process dies.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Monotonic from "../../shared/Monotonic.ts"
import * as PackageCopies from "../../shared/PackageCopies.ts"

/** After this many milliseconds the next suspect may start, so that one long run cannot block the others. */
const maxTurnMillis = 300_000

const maxWaitMillis = 30_000

export class Isolation {
  private readonly clock: Clock.Clock
  private turn: { readonly until: number; readonly ended: Latch.Latch } | undefined

  constructor(clock: Clock.Clock) {
    this.clock = clock
  }

  get isFree(): boolean {
    return this.turn === undefined || this.turn.until <= Monotonic.nowOf(this.clock)
  }

  /** Waits until the current turn has ended. Another suspect may start the next one first. */
  readonly awaitFree: Effect.Effect<void> = Effect.suspend(() =>
    this.turn === undefined
      ? Effect.void
      : Effect.asVoid(
        Effect.timeoutOption(this.turn.ended.await, Math.ceil(this.turn.until - Monotonic.nowOf(this.clock)))
      )
  )

  /**
   * Starts a suspect's turn, and returns the function that ends it. Returns undefined during another suspect's turn.
   */
  tryStart(): (() => void) | undefined {
    if (!this.isFree) return undefined
    const turn = this.turn = { until: Monotonic.nowOf(this.clock) + maxTurnMillis, ended: Latch.makeUnsafe() }
    return () => {
      if (this.turn === turn) this.turn = undefined
      turn.ended.openUnsafe()
    }
  }

  /**
   * Runs a suspect in a turn of its own. A cron job or an outbox cannot leave its work to another process, so it waits
   * for `maxWaitMillis` at most, and then runs beside the other suspect.
   */
  during<A, E, R>(suspect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.uninterruptibleMask((restore) =>
      Effect.gen({ self: this }, function*() {
        const deadline = Monotonic.nowOf(this.clock) + maxWaitMillis
        for (let left = maxWaitMillis; left > 0 && !this.isFree; left = deadline - Monotonic.nowOf(this.clock)) {
          yield* restore(Effect.timeoutOption(this.awaitFree, Math.ceil(left)))
        }
        // The fiber must not yield between the check and the start.
        const end = this.tryStart()
        return yield* Effect.ensuring(restore(suspect), Effect.sync(() => end?.()))
      })
    )
  }
}

/** A simulated process is identified by its clock. The real one has a default clock in each copy of Effect. */
export const current: Effect.Effect<Isolation> = Effect.map(Clock.Clock, (clock) => {
  const byProcess = PackageCopies.stateOf(globalThis, "isolations", () => new WeakMap<object, Isolation>())
  const key = clock === Context.get(Context.empty(), Clock.Clock) ? globalThis : clock
  const isolation = byProcess.get(key) ?? new Isolation(clock)
  byProcess.set(key, isolation)
  return isolation
})
