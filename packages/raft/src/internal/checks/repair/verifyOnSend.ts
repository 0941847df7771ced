/**
 * Runs `Repair.verify`, a full comparison of the members' states, when the leader sends a snapshot's last chunk to a
 * voter. Each install replaces an independently computed state with a copy of the leader's. A rolling restart can do
 * that to every voter in turn, which would hide an error in the leader's state. The receiver runs `verify` too, but
 * only after it has caught up, which may be too late.
 *
 * The snapshot does not wait for the result, because the quorum may need the receiver.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Snapshot } from "../../../engine/data/Log.ts"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { VerifyPlan } from "../../../StateMachine.ts"

export class VerifyOnSend {
  private readonly isWanted = Latch.makeUnsafe()
  /** The index of the last snapshot that triggered a `verify`. A resent chunk must not trigger another scan. */
  private requestedFor: Index = 0

  request({ index }: Snapshot): void {
    if (index <= this.requestedFor) return
    this.requestedFor = index
    this.isWanted.openUnsafe()
  }

  /**
   * Serves the requests. A failed or postponed `verify` is not retried, because the receiver retries its own `verify`.
   */
  run(
    verify: Effect.Effect<boolean> | undefined,
    plan: Effect.Effect<VerifyPlan>,
    compare: () => void
  ): Effect.Effect<never> {
    if (verify === undefined) return Effect.never
    const planned = Effect.flatMap(plan, (each) => each === "run" ? verify : Effect.void)
    return Effect.forever(Effect.all([this.isWanted.await, this.isWanted.close, planned, Effect.sync(compare)]))
  }
}
