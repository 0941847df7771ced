/**
 * Bounds the commands that a node applies again after a restart.
 *
 * With a disk, the next snapshot is due when the log is as large as the previous snapshot. If that snapshot includes a
 * 1 GB database, the log can grow to 20 million commands of typed services. After a restart, the database skips the
 * commands that it already contains, but the typed services must replay all of theirs. So the node also requests a
 * snapshot after a fixed number of commands to in-memory services.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Fatal, Unknown } from "../../RaftError.ts"

/**
 * The limit, as a multiple of `snapshotEntries`. Each snapshot copies the database, so a lower limit would be
 * expensive.
 */
const factor = 20

export class ReplayLimit {
  readonly #limit: number
  readonly #isReached = Latch.makeUnsafe()
  #count = 0

  constructor(snapshotEntries: number) {
    this.#limit = factor * (snapshotEntries || Number.POSITIVE_INFINITY)
  }

  readonly add = (count: number): void => {
    this.#count += count
    if (this.#count >= this.#limit) this.#isReached.openUnsafe()
  }

  /** Must be called when a snapshot is taken or restored. */
  reset(): void {
    this.#count = 0
    this.#isReached.closeUnsafe()
  }

  /** Requests a snapshot whenever the limit is reached, until the node stops. */
  run(snapshot: Effect.Effect<unknown, Fatal | Unknown>): Effect.Effect<void> {
    const request = Effect.andThen(this.#isReached.await, Effect.andThen(Effect.sync(() => this.reset()), snapshot))
    // A timeout needs no retry, because the engine keeps the request.
    return Effect.ignore(Effect.forever(Effect.catchTag(request, "Unknown", () => Effect.void)))
  }
}
