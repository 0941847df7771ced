/**
 * The history of a cluster, as far as the invariants need it.
 */
import type { LogPosition, Membership, Output, State } from "effect-raft/engine"
import type { Entry } from "../engineCluster/disk.ts"
import * as MembershipInvariants from "./membershipInvariants.ts"
import * as SnapshotInvariants from "./snapshotInvariants.ts"

interface SeenEntry {
  readonly content: string
  readonly termBefore: LogPosition.Term
}

/** A leader, and its log when it was elected. */
interface Reign {
  readonly id: LogPosition.NodeId
  readonly entries: ReadonlyArray<Entry>
}

/** The highest index that a leader has committed by counting, and the membership by which it counted. */
interface Counted {
  readonly index: LogPosition.Index
  readonly membership: Membership.Membership
}

/** What was committed before a membership was forced. Nodes that have not learned of this still rely on it. */
interface Chapter {
  readonly epoch: number
  readonly committed: Array<Entry>
  readonly counted: Counted | undefined
}

/** What later steps are checked against. */
export interface History {
  readonly reigns: Map<LogPosition.Term, Reign>
  /** The entry at each position (index and term) that any log has had. */
  readonly places: Map<string, SeenEntry>
  /** How often a membership was forced. `committed` belongs to the newest epoch. */
  epoch: number
  committed: Array<Entry>
  /** The term in which each entry was committed. Every leader of a later term has the entry. */
  committedIn: Array<LogPosition.Term>
  counted: Counted | undefined
  readonly past: Array<Chapter>
  /** Nodes that have lost their disk. */
  readonly wiped: Set<LogPosition.NodeId>
  /** Nodes that have lost entries without a trace, with the last index that they had. */
  readonly torn: Map<LogPosition.NodeId, LogPosition.Index>
  readonly snapshots: SnapshotInvariants.Snapshots
  readonly changes: MembershipInvariants.Changes
  readonly accepted: Map<State.Handle, Output.Accepted>
  readonly outcomes: Map<string, "resolved" | "superseded" | "refused" | "indeterminate">
  /** The last committed index at the beginning of each open read. */
  readonly reads: Map<State.Handle, LogPosition.Index>
  /** The last term and vote of each disk. */
  readonly hardStates: Map<LogPosition.NodeId, State.HardState>
}

export const make = (): History => ({
  reigns: new Map(),
  places: new Map(),
  epoch: 0,
  committed: [],
  committedIn: [],
  counted: undefined,
  past: [],
  wiped: new Set(),
  torn: new Map(),
  snapshots: SnapshotInvariants.make(),
  changes: MembershipInvariants.make(),
  accepted: new Map(),
  outcomes: new Map(),
  reads: new Map(),
  hardStates: new Map()
})

/** Copies a history, so that it can continue in another way. */
export const copy = (history: History): History => ({
  reigns: new Map(history.reigns),
  places: new Map(history.places),
  epoch: history.epoch,
  committed: [...history.committed],
  committedIn: [...history.committedIn],
  counted: history.counted,
  past: history.past.map((chapter) => ({ ...chapter, committed: [...chapter.committed] })),
  wiped: new Set(history.wiped),
  torn: new Map(history.torn),
  snapshots: SnapshotInvariants.copy(history.snapshots),
  changes: MembershipInvariants.copy(history.changes),
  accepted: new Map(history.accepted),
  outcomes: new Map(history.outcomes),
  reads: new Map(history.reads),
  hardStates: new Map(history.hardStates)
})
