/** What the replay check's interpreter needs from the state guard that runs it. The reducer sees none of it. */
import type * as Effect from "effect/Effect"
import type { Index, LogPosition, NodeId } from "../../../engine/data/LogPosition.ts"

export interface Host {
  /** The divergence check. */
  readonly check: {
    /** Waits until a state machine matches a quorum, at or after `index`. */
    awaitAgreement(index: Index, machine: string): Effect.Effect<boolean>
    /** Asks the leader for a comparison, unless one is in progress. */
    requestComparison(): void
    /** Asks a member whether it applies entries. Returns false if it is not connected. */
    ping(id: NodeId): boolean
    /** Whether a member has just answered a ping. */
    readonly progress: { isApplying(id: NodeId): boolean }
  }
  readonly isBlocked: boolean
  /** The last applied index; undefined while the state is changing, or the node is blocked. */
  readonly settled: Index | undefined
  /** False if there is no side channel to this member, on which hashes could be exchanged. */
  canCompareWith(id: NodeId): boolean
  /** A checkpoint has replaced the state, so the log no longer leads to it. */
  overruleLog(position: LogPosition): void
  rejectReplay(reason: string): void
  wakeApplier(): void
}
