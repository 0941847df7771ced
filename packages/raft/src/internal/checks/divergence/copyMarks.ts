/**
 * Marks the state machines that were restored from another member's snapshot. Such a copy repeats any error in its
 * source, so it stays marked until a hash comparison confirms it; see `stateHashes.ts`. Each state machine has its own
 * mark, so a missing hash does not delay the other state machines.
 */
import * as Schema from "effect/Schema"
import type { Index } from "../../../engine/data/LogPosition.ts"
import { typedId } from "../../../shared/SnapshotSections.ts"
import type { OperatorStore } from "../../alarms/operatorStore.ts"

export interface Options {
  readonly record?: Pick<OperatorStore, "read" | "write">
  /** How many restores of a part have started since startup; see `StoredStates.restoresOf`. */
  readonly restoresOf?: ((machine: string) => number | undefined) | undefined
}

/** The mark of a copy that waits for `Repair.verify`. No comparison reaches this index. */
const unverified = Number.MAX_SAFE_INTEGER

const isStored = Schema.is(Schema.Record(Schema.String, Schema.Natural))

export class CopyMarks {
  private readonly machines: ReadonlyArray<string>
  private readonly options: Options
  /** For each marked state machine, the first index at which a comparison can confirm it. */
  private readonly marks: Map<string, Index>
  /** Each part's `restoresOf` when it was marked. Not stored: after a restart, every marked part counts as a copy. */
  private readonly restoresBefore = new Map<string, number | undefined>()

  constructor(machines: ReadonlyArray<string>, options: Options) {
    this.machines = machines
    this.options = options
    const stored = options.record?.read("copiedAt")
    const entries = Object.entries(isStored(stored) ? stored : {})
    // Adding or removing a service can change a state machine's ID. If a stored ID is unknown, mark all state machines.
    this.marks = new Map(
      entries.every(([machine]) => machines.includes(machine))
        ? entries
        : machines.map((machine) => [machine, Math.max(...entries.map(([, index]) => index))])
    )
  }

  /**
   * The state machines whose hashes count as copies. A part may have kept its own files instead of restoring the
   * snapshot, and is then not a copy. It keeps its mark, because a restart may still restore that snapshot.
   */
  get copies(): ReadonlyArray<string> {
    return [...this.marks.keys()].filter((machine) => {
      const before = this.restoresBefore.get(machine)
      return before === undefined || before !== this.options.restoresOf?.(machine)
    })
  }

  /** Whether this node must run `Repair.verify` to confirm a copy. */
  get needsVerify(): boolean {
    return [...this.marks.values()].includes(unverified)
  }

  /** Whether any mark's index is above `after` and at most `upTo`. */
  hasMarkIn(after: Index, upTo: Index): boolean {
    return this.marks.size > 0 && [...this.marks.values()].some((index) => after < index && index <= upTo)
  }

  /** Marks all state machines before the snapshot at `index` is restored. A pending `Repair.verify` stays required. */
  mark(index: Index, needsVerify: boolean): void {
    for (const machine of this.machines) {
      const previous = this.marks.get(machine)
      if (previous === undefined) this.restoresBefore.set(machine, this.options.restoresOf?.(machine))
      // The typed services need no `Repair.verify`, because their hash always covers their whole state.
      this.marks.set(machine, needsVerify && machine !== typedId ? unverified : Math.max(index, previous ?? 0))
    }
    this.persist()
  }

  /** Records that `Repair.verify` has run. Comparisons from `index` on can now confirm the copies. */
  onVerified(index: Index): void {
    for (const [machine, mark] of this.marks) if (mark === unverified) this.marks.set(machine, index)
    this.persist()
  }

  /** Removes the marks for which `isConfirmed` holds. Returns their lowest index, or infinity if there is none. */
  confirm(isConfirmed: (machine: string, index: Index) => boolean): Index {
    const confirmed = [...this.marks].filter(([machine, index]) => isConfirmed(machine, index))
    for (const [machine] of confirmed) this.marks.delete(machine)
    if (confirmed.length > 0) this.persist()
    return Math.min(...confirmed.map(([, index]) => index))
  }

  private persist(): void {
    this.options.record?.write({ copiedAt: Object.fromEntries(this.marks) })
  }
}
