/** When a sole member saves its checkpoint: soon after a change, within a budget of time and bytes, and at shutdown. */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Semaphore from "effect/Semaphore"
import { Backoff } from "../../../shared/Backoff.ts"
import type { EngineClock } from "../../clocks/engineClock.ts"
import { TimeBudget, type WorkMeter } from "../../clocks/timeBudget.ts"

/** The delay after a change, in milliseconds. One save thus covers a burst of commands. */
const saveDelay = 50

/** The backoff after a failed save, in milliseconds. */
const backoffLimits = { first: 1000, longest: 60_000 }

export interface SaveResult {
  readonly hasFailed: boolean
  readonly bytes: number
  /** The work of hashing and encoding the state. */
  readonly meter: Pick<WorkMeter, "millis">
}

/**
 * The CPU time of a save's file operations, in milliseconds, which the meter cannot see. The wait for the disk does not
 * count. Otherwise one slow fsync would leave even a tiny state unsaved for a minute.
 */
const fileMillis = 5

/** The average rate at which checkpoints are written at most, which is about 2 GB a day. */
const bytesPerSecond = 25_000

export class CheckpointSchedule {
  private readonly clock: Pick<EngineClock, "now">
  private readonly isUnsaved = Latch.makeUnsafe()
  /** Saves the state after any save that is in progress. */
  readonly saveNow: Effect.Effect<SaveResult>

  constructor(clock: Pick<EngineClock, "now">, save: Effect.Effect<SaveResult>) {
    this.clock = clock
    this.saveNow = Semaphore.makeUnsafe(1).withPermit(save)
  }

  /** Whether a save is waiting for its turn. */
  get isRequested(): boolean {
    return this.isUnsaved.isOpen()
  }

  request(): void {
    this.isUnsaved.openUnsafe()
  }

  readonly run: Effect.Effect<never> = Effect.gen({ self: this }, function*() {
    const { clock } = this
    const budget = new TimeBudget()
    const backoff = new Backoff(backoffLimits)
    while (true) {
      yield* this.isUnsaved.await
      yield* Effect.sleep(Math.max(saveDelay, budget.exhaustedUntil - clock.now()))
      this.isUnsaved.closeUnsafe()
      const start = clock.now()
      const { bytes, hasFailed, meter } = yield* this.saveNow
      budget.charge(
        Math.min(clock.now() - start, meter.millis + fileMillis),
        clock.now(),
        1000 * bytes / bytesPerSecond
      )
      if (!hasFailed) backoff.succeeded()
      else yield* Effect.map(Effect.sleep(backoff.failed(clock.now())), () => this.request())
    }
  })
}
