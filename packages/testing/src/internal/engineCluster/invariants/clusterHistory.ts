/** A cluster's history, as recorded for the invariants. */
import type { LogPosition, Membership, Output, State } from "effect-raft/engine"
import type { Entry } from "../disk.ts"
import * as MembershipInvariants from "./membershipInvariants.ts"
import * as SnapshotInvariants from "./snapshotInvariants.ts"

interface SeenEntry {
  readonly content: string
  readonly termBefore: LogPosition.Term
}

/** A leader and its log at the time of its election. */
interface ElectedLeader {
  readonly id: LogPosition.NodeId
  readonly entries: ReadonlyArray<Entry>
}

/** The highest index that a leader has committed by quorum, and the membership of that quorum. */
interface QuorumCommit {
  readonly index: LogPosition.Index
  readonly membership: Membership.Membership
}

/** The entries committed before a forced reconfiguration. Nodes that are still in that epoch rely on them. */
interface PastEpoch {
  readonly epoch: number
  readonly committed: Array<Entry>
  readonly counted: QuorumCommit | undefined
}

/** The recorded history that later steps are checked against. */
export interface History {
  readonly reigns: Map<LogPosition.Term, ElectedLeader>
  /** Every entry ever seen in any log, by index and term. */
  readonly places: Map<string, SeenEntry>
  /** The number of forced reconfigurations. `committed` belongs to the newest epoch. */
  epoch: number
  committed: Array<Entry>
  /** The term in which each entry was committed. Every leader of a later term has the entry. */
  committedIn: Array<LogPosition.Term>
  counted: QuorumCommit | undefined
  readonly past: Array<PastEpoch>
  /** Nodes that have lost their disk. */
  readonly wiped: Set<LogPosition.NodeId>
  /** Nodes that have lost entries undetectably, with their former last index. */
  readonly torn: Map<LogPosition.NodeId, LogPosition.Index>
  readonly snapshots: SnapshotInvariants.Snapshots
  readonly changes: MembershipInvariants.Changes
  readonly accepted: Map<State.Handle, Output.Accepted>
  readonly outcomes: Map<string, "resolved" | "superseded" | "refused" | "indeterminate">
  /** The commit index at the start of each pending read. */
  readonly reads: Map<State.Handle, LogPosition.Index>
  /** The last term and vote of each disk. */
  readonly hardStates: Map<LogPosition.NodeId, State.HardState>
}

/** Creates an empty history. */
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

/** Copies a history to branch its execution. */
export const copy = (history: History): History => ({
  reigns: new Map(history.reigns),
  places: new Map(history.places),
  epoch: history.epoch,
  committed: [...history.committed],
  committedIn: [...history.committedIn],
  counted: history.counted,
  past: history.past.map((closed) => ({ ...closed, committed: [...closed.committed] })),
  wiped: new Set(history.wiped),
  torn: new Map(history.torn),
  snapshots: SnapshotInvariants.copy(history.snapshots),
  changes: MembershipInvariants.copy(history.changes),
  accepted: new Map(history.accepted),
  outcomes: new Map(history.outcomes),
  reads: new Map(history.reads),
  hardStates: new Map(history.hardStates)
})
