/** Detects that this node was removed from its cluster. It then logs a warning, and fails the node's streams. */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type { State } from "../../../engine/data/State.ts"
import { isRemoved, wasRemoved } from "../../../engine/rules/membership/Reconfiguration.ts"
import type { MembershipManager } from "../../../shared/MembershipManager.ts"
import type { Removal } from "../../../shared/Removal.ts"

/** The source of the node's watches and change streams. */
export interface Feed {
  readonly setRemoved: (isRemoved: boolean) => void
}

export class OwnRemoval implements Removal {
  isRemoved = false
  readonly next: Effect.Effect<void> = Effect.suspend(() => Deferred.await(this.pending))
  private isReported = false
  private pending = Deferred.makeUnsafe<void>()
  private readonly manager: MembershipManager | undefined
  private readonly feed: Feed | undefined

  constructor(manager?: MembershipManager, feed?: Feed) {
    this.manager = manager
    this.feed = feed
  }

  /** Returns the warning, once for each removal. */
  onIteration(state: State): Effect.Effect<void> | undefined {
    const isOut = this.isOut(state)
    this.setRemoved(isOut && state.leader === undefined)
    if (isOut === this.isReported) return undefined
    this.isReported = isOut
    this.feed?.setRemoved(isOut)
    if (!isOut) return undefined
    return Effect.logWarning(`${state.id} was removed from the cluster. Unless you are adding it again, stop it`)
  }

  private setRemoved(isCutOff: boolean): void {
    const isNew = isCutOff && !this.isRemoved
    this.isRemoved = isCutOff
    if (!isNew) return
    const { pending } = this
    this.pending = Deferred.makeUnsafe()
    Deferred.doneUnsafe(pending, Effect.void)
  }

  /** After a snapshot, the log may not show this node as a former member. A peer has then sent the `successors`. */
  private isOut(state: State): boolean {
    const { commit, heardLeaderAt, id, log, now, settings, successors, tidings } = state
    if (!isRemoved(state) || !(wasRemoved(log, id) || successors !== undefined)) return false
    // A returning node replays its earlier removal while it adds itself again, or catches up with a leader.
    const isCatchingUp = commit < tidings.commit && now - heardLeaderAt < settings.electionTimeout
    return !isCatchingUp && this.manager?.whyNotJoined() === undefined
  }
}
