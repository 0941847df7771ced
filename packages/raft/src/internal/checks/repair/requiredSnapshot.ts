/**
 * Takes a snapshot of a state that the log no longer leads to: this version of the application, or the next, would
 * replay the entries differently. Once the snapshot is durable, neither a restart nor a new member replays them.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { State } from "../../../engine/data/State.ts"

export interface Options {
  readonly current: { readonly state: Pick<State, "snapshot"> }
  /** Whether the applier has reached `index`, and its state may be written to a snapshot. */
  readonly canCover: (index: Index) => boolean
  /** Requests a snapshot, and waits until it is durable or has failed. */
  readonly takeSnapshot: Effect.Effect<unknown>
}

/** The delay between attempts, in milliseconds. */
const retryDelay = 100

export class RequiredSnapshot {
  private readonly options: Options
  private readonly hasWork = Latch.makeUnsafe()
  private upTo: Index = 0

  constructor(options: Options) {
    this.options = options
  }

  /** Retries until a snapshot covers `index`. */
  readonly require = (index: Index): void => {
    this.upTo = Math.max(this.upTo, index)
    this.hasWork.openUnsafe()
  }

  get isPending(): boolean {
    return this.options.current.state.snapshot.index < this.upTo
  }

  readonly run: Effect.Effect<never> = Effect.forever(Effect.gen({ self: this }, function*() {
    // The latch may resume this fiber in the middle of a loop iteration.
    yield* Effect.andThen(this.hasWork.await, Effect.yieldNow)
    if (!this.isPending) return void this.hasWork.closeUnsafe()
    if (this.options.canCover(this.upTo)) yield* this.options.takeSnapshot
    yield* Effect.sleep(retryDelay)
  }))
}
