/** Reports once that this node was removed from its cluster. */
import * as Effect from "effect/Effect"
import type { State } from "../../../engine/data/State.ts"
import { isRemoved, wasRemoved } from "../../../engine/rules/membership/Reconfiguration.ts"
import type { MembershipManager } from "../../../shared/MembershipManager.ts"

export class OwnRemoval {
  private isReported = false
  private readonly manager: MembershipManager | undefined

  constructor(manager?: MembershipManager) {
    this.manager = manager
  }

  /** After a snapshot, the log may not show this node as a former member. A peer has then sent the `successors`. */
  warn(state: State): Effect.Effect<void> | undefined {
    // A returning node replays its earlier removal while it adds itself again.
    if (this.manager?.whyNotJoined() !== undefined) return undefined
    const { id, log, successors } = state
    const wasReported = this.isReported
    this.isReported = isRemoved(state) && (wasRemoved(log, id) || successors !== undefined)
    if (wasReported || !this.isReported) return undefined
    return Effect.logWarning(
      `${id} was removed from the cluster. Unless you are adding it again, stop it`
    )
  }
}
