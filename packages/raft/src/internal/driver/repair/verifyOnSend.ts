/**
 * Runs `Repair.verify` as soon as the leader has released a snapshot to a voter. The install replaces the voter's own
 * state with a copy, so the other members' states must be compared before they are overwritten too. The receiver also
 * runs `verify`, but only after it has caught up. By then, a rolling restart may have stopped the next member.
 *
 * The snapshot does not wait for the result. If it did, a tie would block the receiver, although the cluster may need
 * the receiver to form a quorum or to break that tie.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Snapshot } from "../../../engine/data/Log.ts"
import type { Index } from "../../../engine/data/LogPosition.ts"
import { maxRoutineBytes } from "../../../shared/VerifyLimit.ts"

export class VerifyOnSend {
  private readonly isWanted = Latch.makeUnsafe()
  /** The index of the last snapshot that triggered a `verify`. A resent chunk must not trigger another scan. */
  private requestedFor: Index = 0

  request({ index, size }: Snapshot): void {
    if (index <= this.requestedFor || size > maxRoutineBytes) return
    this.requestedFor = index
    this.isWanted.openUnsafe()
  }

  /** Serves the requests. A failed `verify` is not retried, because the receiver retries its own `verify`. */
  run(verify: Effect.Effect<boolean> | undefined, compare: () => void): Effect.Effect<never> {
    if (verify === undefined) return Effect.never
    return Effect.forever(Effect.all([this.isWanted.await, this.isWanted.close, verify, Effect.sync(compare)]))
  }
}
