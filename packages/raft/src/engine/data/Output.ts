/**
 * The actions that the engine requests from its driver. Writes form a single queue. An output names the write that it
 * depends on in `after`.
 */
import type { WriteId } from "./Durability.ts"
import type { Boundary, MembershipEntry, Run, Snapshot } from "./Log.ts"
import type { Index, NodeId, Term } from "./LogPosition.ts"
import type { Message } from "./Message.ts"
import type { Handle, HardState } from "./State.ts"

/**
 * Entries to append to the log on disk. They can start in the middle of a received batch, because the log may already
 * have the message's first entries. Append only the payloads from `from` to `to`.
 */
export interface Append {
  readonly from: Index
  readonly to: Index
  readonly runs: ReadonlyArray<Run>
  /**
   * The handle for the payloads, from an input of the same step. The batch of a `Propose` starts at `from`, and that of
   * a `Receive` at `message.previous.index + 1`. It is `undefined` for a single entry that the leader creates itself: a
   * membership or a no-op.
   */
  readonly batch: Handle | undefined
  /** The memberships among the entries. */
  readonly memberships: ReadonlyArray<MembershipEntry>
}

/** A snapshot chunk received from the leader. Chunks are contiguous and in order; offset 0 starts anew. */
export interface Chunk {
  readonly snapshot: Snapshot
  readonly offset: number
  readonly length: number
  /** The handle for the chunk's bytes, or `undefined` if it is empty. */
  readonly batch: Handle | undefined
}

/**
 * An atomic write: after a crash, either all or none of it is on disk. Writes must become durable in ID order, and the
 * IDs start at 1 after each `Engine.start`. A field that is `undefined` changes nothing.
 */
export interface Write {
  readonly _tag: "Write"
  readonly write: WriteId
  readonly hardState: HardState | undefined
  /** Truncate the log after this index before appending. */
  readonly truncateAfter: Index | undefined
  readonly append: Append | undefined
  /** The new last compacted entry, which may be past the end of the log. At index 0, it sets the initial members. */
  readonly boundary: Boundary | undefined
  /** A chunk of an incoming snapshot. The snapshot becomes current only when a write sets `snapshot`. */
  readonly chunk: Chunk | undefined
  /** The new current snapshot, either taken locally or received in chunks up to this write. */
  readonly snapshot: Snapshot | undefined
  /** Records that log repair is complete: the disk had lost entries, and the log has caught up again. */
  readonly isRepaired?: true | undefined
}

/**
 * A message to send once all writes up to `after` are durable (0: immediately). Messages may be lost.
 *
 * The driver attaches the bytes of an `InstallSnapshot`, and the payloads of an `AppendEntries` from
 * `previous.index + 1` to `last`. Those entries may not be durable yet, and a later write can replace them. A driver
 * that reads them later must therefore drop the message if their terms differ from `runs`. It may split an oversized
 * `AppendEntries` into consecutive messages.
 */
export interface Send {
  readonly _tag: "Send"
  readonly to: NodeId
  readonly message: Message
  readonly after: WriteId
}

/** Proposals were appended to the log. They are not committed yet and may never be. */
export interface Accepted {
  readonly _tag: "Accepted"
  readonly batch: Handle
  readonly from: Index
  readonly to: Index
  readonly term: Term
}

/** Proposals were rejected. They will never be committed. */
export interface Refused {
  readonly _tag: "Refused"
  readonly batch: Handle
  readonly reason: "NotLeader" | "Busy"
}

/** The proposals from `from` to `to` are committed. They may be only a part of the batch. */
export interface Resolved {
  readonly _tag: "Resolved"
  readonly batch: Handle
  readonly from: Index
  readonly to: Index
}

/** Proposals will never be committed, because other entries are committed at their indexes. */
export interface Superseded {
  readonly _tag: "Superseded"
  readonly batch: Handle
  readonly from: Index
  readonly to: Index
}

/** The outcome of these proposals is unknown, because a snapshot from the leader covers their indexes. */
export interface Indeterminate {
  readonly _tag: "Indeterminate"
  readonly batch: Handle
  readonly from: Index
  readonly to: Index
}

/**
 * The driver may serve the read once `index` is applied, but only before `validUntil`. That deadline uses the clock of
 * the inputs' `now`, and may be infinity. The driver must check the clock after it reads the state, because the process
 * could be suspended between an earlier check and the read.
 */
export interface ReadReady {
  readonly _tag: "ReadReady"
  readonly read: Handle
  readonly index: Index
  readonly validUntil: number
}

/** The read failed because this node is not, or is no longer, the leader. */
export interface ReadFailed {
  readonly _tag: "ReadFailed"
  readonly read: Handle
}

/**
 * Committed entries for the state machine to apply, including no-ops and memberships, which have no command. They may
 * not be durable on this node yet. Each is dispatched once and in order, unless a `RestoreSnapshot` covers it. After a
 * restart, the entries after the snapshot are dispatched again.
 */
export interface Apply {
  readonly _tag: "Apply"
  readonly from: Index
  readonly to: Index
}

/**
 * Instructs the state machine to restore the snapshot once all writes up to `after` are durable (0: immediately).
 * Dispatched entries that are not yet applied must be dropped: the snapshot covers them, and they are no longer in the
 * log. The driver then reports the snapshot's index as `Applied`.
 */
export interface RestoreSnapshot {
  readonly _tag: "RestoreSnapshot"
  readonly snapshot: Snapshot
  readonly after: WriteId
}

/**
 * Instructs the state machine to take a snapshot after applying `index`, the last dispatched entry, and before applying
 * any later entry. The driver reports the result as `SnapshotTaken`.
 */
export interface TakeSnapshot {
  readonly _tag: "TakeSnapshot"
  readonly index: Index
}

/** A requested snapshot is durable. */
export interface SnapshotDone {
  readonly _tag: "SnapshotDone"
  readonly request: Handle
  readonly index: Index
}

/** A membership change is committed and complete. */
export interface ChangeDone {
  readonly _tag: "ChangeDone"
  readonly request: Handle
  /** The index of the resulting membership. */
  readonly index: Index
}

/** A membership change was rejected and had no effect. */
export interface ChangeRefused {
  readonly _tag: "ChangeRefused"
  readonly request: Handle
  readonly reason: ChangeRefusal
  readonly detail: string
}

/**
 * Why a membership change was rejected. `Pending`: another change is in progress, or the leader's term has just
 * started. `Stale`: the current membership is not the `expected` one. `Invalid`: the change is invalid; see `detail`.
 */
export type ChangeRefusal = "NotLeader" | "Pending" | "Stale" | "Invalid"

/** This node can no longer observe the outcome of a membership change. The change may still take effect. */
export interface ChangeUnknown {
  readonly _tag: "ChangeUnknown"
  readonly request: Handle
}

/** A leadership transfer finished, and `leader` is now the leader. */
export interface TransferDone {
  readonly _tag: "TransferDone"
  readonly request: Handle
  readonly leader: NodeId
}

/** A leadership transfer failed. */
export interface TransferFailed {
  readonly _tag: "TransferFailed"
  readonly request: Handle
  readonly reason: TransferRefusal
}

/**
 * Why a leadership transfer failed. `NotVoter`: the target is a learner or witness. `Pending`: another target was
 * already sent `TimeoutNow`, and the outcome is not known yet. `Superseded`: a later transfer replaced this one.
 * `Aborted`: an operator cancelled it. `Timeout`: the deadline passed. After `Aborted` or `Timeout`, the transfer may
 * still happen if `TimeoutNow` was already sent.
 */
export type TransferRefusal = "NotLeader" | "NotVoter" | "Pending" | "Superseded" | "Aborted" | "Timeout"

/** Any action or result that the engine passes to its driver. */
export type Output =
  | Write
  | Send
  | Accepted
  | Refused
  | Resolved
  | Superseded
  | Indeterminate
  | ReadReady
  | ReadFailed
  | Apply
  | RestoreSnapshot
  | TakeSnapshot
  | SnapshotDone
  | ChangeDone
  | ChangeRefused
  | ChangeUnknown
  | TransferDone
  | TransferFailed
