/**
 * Reports local health problems: a stalled disk, an automatic leadership transfer, or the lack of a leader.
 *
 * Each node reports these itself, because the leader may be unreachable, and a cluster without a quorum has no leader.
 */
import * as Log from "../../../engine/data/Log.ts"
import { isVoter } from "../../../engine/data/membership/Membership.ts"
import { nobody, type State } from "../../../engine/data/State.ts"
import * as Engine from "../../../engine/Engine.ts"
import * as Explain from "../../../engine/Explain.ts"
import type { MembershipManager } from "../../../shared/MembershipManager.ts"
import { managedReasons } from "./managedReasons.ts"

/** A voter or a new node warns after this many election timeouts without a leader. An election takes one or two. */
const maxLeaderlessTimeouts = 10

export interface HealthChange {
  readonly message: string
  /** Whether the problem has been resolved. */
  readonly isResolved: boolean
}

/** Reports a leadership transfer that this leader started automatically, without a caller's request. */
const transferChange = (state: State): HealthChange | undefined => {
  const { id, transfer } = state
  if (transfer?.request !== nobody) return undefined
  return {
    message: `${id} is transferring leadership to ${transfer.to}, because ${Explain.whyHandsOver(state)}`,
    // A leader that is only behind, as after a restart, has no problem left once another member leads.
    isResolved: !state.isStalled && state.isBlocked !== true
  }
}

export class LocalHealth {
  /** When this node lost its last known leader. Undefined while it has one. */
  private leaderlessSince: number | undefined
  private hasWarned = false
  private readonly manager: MembershipManager | undefined

  constructor(manager?: MembershipManager) {
    this.manager = manager
  }

  /** Returns the problems that started or ended in this iteration. Undefined if there are none. */
  changes(before: State, after: State): ReadonlyArray<HealthChange> | undefined {
    const hasDiskChanged = before.isStalled !== after.isStalled
    const isTransferring = before.transfer !== after.transfer && after.transfer?.isAsked === true
    // Optimization: return early in the usual case, when there is nothing to report.
    if (!hasDiskChanged && !isTransferring && after.leader !== undefined && this.leaderlessSince === undefined) {
      return undefined
    }
    const { id, isStalled } = after
    const message = `the disk of ${id} ${isStalled ? "does not respond" : "responds again"}`
    const disk = hasDiskChanged ? { message, isResolved: !isStalled } : undefined
    const transfer = isTransferring ? transferChange(after) : undefined
    return [disk, transfer, this.leaderChange(after)].filter((each) => each !== undefined)
  }

  private leaderChange(state: State): HealthChange | undefined {
    const { id, leader, log, now, settings: { electionTimeout } } = state
    const { leaderlessSince = now, hasWarned } = this
    this.leaderlessSince = leader === undefined ? leaderlessSince : undefined
    if (leader !== undefined) {
      this.hasWarned = false
      return hasWarned ? { message: `${id} has a leader again: ${leader}`, isResolved: true } : undefined
    }
    const elapsed = now - leaderlessSince
    if (hasWarned || elapsed < maxLeaderlessTimeouts * electionTimeout) return undefined
    const needsOperator = this.manager === undefined && Engine.waitsToBeAdded(state)
    if (!isVoter(Log.membership(log), id) && !needsOperator) return undefined
    this.hasWarned = true
    const reasons = managedReasons(state, Explain.explain(state), this.manager)
    return {
      message: `${id} has had no leader for ${Math.round(elapsed)} ms: ${reasons.join("; ")}`,
      isResolved: false
    }
  }
}
