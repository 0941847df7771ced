/** The life cycle of a `StoredMachine`: its states, what each of them permits, and the legal transitions. */
import type { LogPosition, Term } from "../../engine/data/LogPosition.ts"
import type * as DiskHistory from "./diskHistory.ts"

/** What the node knows about the last change that was on the disk at startup, which is at `position`. */
export type History =
  /** The disk has not been read yet. */
  | { readonly _tag: "Unbound" }
  /** The log lacks the change. Calls wait until it is committed or lost. `isLost`: no member can supply it. */
  | { readonly _tag: "Awaiting"; readonly position: LogPosition; readonly isLost: boolean }
  /** The log has the change, and ends in `lastTerm`. Calls wait until the node has started. */
  | { readonly _tag: "Starting"; readonly position: LogPosition; readonly lastTerm: Term }
  /**
   * The change is in the log, but may not be committed. Calls proceed, so that stale reads need no quorum. `hasSkipped`
   * is set once the state machine may have skipped a change or a snapshot.
   */
  | {
    readonly _tag: "Presumed"
    readonly position: LogPosition
    readonly lastTerm: Term
    readonly raft: DiskHistory.Node
    readonly hasSkipped: boolean
  }
  /**
   * The log cannot confirm the change. The next call resets the disk, unless it restores a snapshot that ends with it.
   */
  | { readonly _tag: "Suspect"; readonly position: LogPosition; readonly hasSkipped: boolean }
  /** A suspect disk had skipped changes. Only a restore or a restart brings them back. */
  | { readonly _tag: "NeedsRestore" }
  /** The disk has the history of the log, or there is no disk. */
  | { readonly _tag: "Confirmed" }

interface Rules {
  /** Whether calls wait. The disk then counts as ahead of the log. */
  readonly waits: boolean
  /** Whether clients may be told the index on the disk. */
  readonly hasIndex: boolean
  /** Whether the state may be read without a call. */
  readonly isReadable: boolean
  readonly next: ReadonlyArray<History["_tag"]>
}

export const rules: Readonly<Record<History["_tag"], Rules>> = {
  Unbound: { waits: false, hasIndex: true, isReadable: true, next: ["Awaiting", "Starting", "Confirmed"] },
  Awaiting: { waits: true, hasIndex: false, isReadable: false, next: ["Suspect", "Confirmed"] },
  Starting: { waits: true, hasIndex: false, isReadable: false, next: ["Presumed"] },
  Presumed: { waits: false, hasIndex: true, isReadable: true, next: ["Presumed", "Suspect", "Confirmed"] },
  Suspect: { waits: false, hasIndex: false, isReadable: false, next: ["NeedsRestore", "Confirmed"] },
  NeedsRestore: { waits: false, hasIndex: true, isReadable: false, next: ["Confirmed"] },
  Confirmed: { waits: false, hasIndex: true, isReadable: true, next: [] }
}

/**
 * Whether the state equals that of the other members. It can diverge at any point of its `History`. `Replaced`: the
 * part has restored its section, but the node is still restoring the rest of the snapshot.
 */
export type Trust = "Trusted" | "Diverged" | "Discarded" | "Replaced"

export const nextTrust: Readonly<Record<Trust, ReadonlyArray<Trust>>> = {
  Trusted: ["Trusted", "Diverged"],
  Diverged: ["Discarded", "Replaced"],
  Discarded: ["Discarded", "Replaced", "Trusted"],
  Replaced: ["Diverged", "Discarded", "Replaced", "Trusted"]
}

/** Throws on an illegal transition. The node then halts, instead of serving a state that it cannot vouch for. */
export const assertLegal = <State extends string>(
  id: string,
  from: State,
  to: State,
  legal: ReadonlyArray<State>
): void => {
  if (!legal.includes(to)) throw new Error(`the state of ${id} cannot change from ${from} to ${to}: this is a bug`)
}
