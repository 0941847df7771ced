/** The driver's view of the states that may outlive the process: those of parts, or of a state machine with `disk`. */
import type { Index, LogPosition, Term } from "../../engine/data/LogPosition.ts"

export interface StoredStates {
  /** Whether any of the states is on disk. */
  readonly hasDisk: boolean
  /**
   * Whether a disk may contain commands after `applied`. If so, snapshots and state hashes must wait until the
   * log has been applied that far.
   */
  readonly isAhead: (applied: Index) => boolean
  /**
   * Marks a state machine as diverged, so that the next restore replaces its state. `isDeclared` means that the state
   * machine has reported its current state as wrong. Otherwise a hash comparison found the divergence, and a restore
   * may already have replaced the hashed state.
   */
  readonly markDiverged: (id: string, isDeclared: boolean) => void
  /**
   * Whether a state is still marked as diverged. A restore handles the parts one by one. If a part is marked after its
   * turn, the mark outlasts the restore.
   */
  readonly isDiverged: (id: string) => boolean
  /** Called before the node restores its own snapshot or a leader's, with the term of the snapshot's last entry. */
  readonly beforeRestore: (term: Term) => void
  /** Called once a snapshot has replaced the state. */
  readonly restored: () => void
  /** The last entry on each disk, as of startup or the last restore. */
  readonly stored: () => ReadonlyArray<LogPosition>
  /** Whether a disk was kept instead of restoring the last snapshot. */
  readonly hasKeptDisk: () => boolean
  /**
   * How many times a snapshot has started to replace a state since startup. Undefined for the typed services.
   */
  readonly restoresOf: (id: string) => number | undefined
}
