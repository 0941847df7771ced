/**
 * The samples and events that a node sends to the dashboard.
 *
 * Durations are in milliseconds. Timestamps are Unix milliseconds on the sending node's clock.
 */
import type { Counts } from "./Latency.ts"

/** How long a node retains its samples, and the time range of the dashboard. */
export const windowMillis = 180_000

/** A node that has not responded for this long is considered lost. */
export const lostMillis = 2000

export interface Sample {
  readonly at: number
  readonly role: "follower" | "pre-candidate" | "candidate" | "leader"
  readonly term: number
  /** The current leader, if known. */
  readonly leader: string | null
  /** Why the node has no leader. Absent if it has one. */
  readonly reasons?: ReadonlyArray<string>
  /** The last log index. */
  readonly last: number
  /** The last index covered by the latest snapshot; 0 if there is none. */
  readonly snapshot: number
  readonly members: ReadonlyArray<{ readonly id: string; readonly role: "voter" | "learner" }>
  /** On a leader: each other member's lag in entries, and the time since its last response. */
  readonly others: ReadonlyArray<{ readonly id: string; readonly behind: number; readonly silence: number }>
  /** The writes acknowledged since the previous periodic sample. Null in samples triggered by a state change. */
  readonly writes: Writes | null
}

export interface Writes {
  readonly since: number
  readonly counts: Counts
  /** The maximum latency. */
  readonly slowest: number
}

/** A human-readable event. */
export interface NodeEvent {
  readonly at: number
  readonly kind: "change" | "trouble" | "note"
  readonly text: string
}

/** The HTTP address of a node. */
export interface NodeAddress {
  readonly id: string
  readonly http: string
}
