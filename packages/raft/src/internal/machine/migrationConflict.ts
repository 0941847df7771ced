/**
 * The reasons why a node's `migrations` cannot continue from a stored state. The replay check treats them differently.
 */
import { SnapshotUnsupported } from "../../StateMachine.ts"

export type Conflict =
  /** The state has been through more entries than the node lists, as after a rollback. */
  | "NewerState"
  /** An entry that the state has been through was moved or replaced. */
  | "ChangedEntry"

export class MigrationConflict extends SnapshotUnsupported {
  readonly conflict: Conflict

  constructor(conflict: Conflict, detail: string) {
    super({ detail })
    this.conflict = conflict
  }
}
