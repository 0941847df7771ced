/** The options and records that the parts of the divergence check share. */
import * as Latch from "effect/Latch"
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import type { KeptState } from "../../../StateMachine.ts"
import type { Notes } from "../../../Transport.ts"
import type { Alarms } from "../../alarms/alarms.ts"
import type { OperatorStore } from "../../alarms/operatorStore.ts"
import type { ApplyTarget } from "../../machine/applyTarget.ts"
import type { ComparedMachines } from "../../machine/partSet.ts"
import { membersOf } from "../../machine/stateHolders.ts"
import type { ReplayCheck } from "../replay/replayCheck.ts"
import { CheckSchedule } from "./checkSchedule.ts"
import { CopyMarks, type Options as MarkOptions } from "./copyMarks.ts"
import { Disputes } from "./disputes.ts"
import { HashProgress } from "./hashProgress.ts"
import { MachineHashes, sole, soleMachine } from "./machineHashes.ts"
import { type Options as QuarantineOptions, Quarantine } from "./quarantine.ts"

export interface Options extends MarkOptions, Omit<QuarantineOptions, "disputes" | "record"> {
  readonly alarms: Pick<Alarms, "all" | "has" | "raise" | "resolve">
  /** Persists `Disputes`, `CopyMarks`, `Quarantine` and `TiedState`. */
  readonly record?: Pick<OperatorStore, "read" | "write" | "writeLater">
  readonly notes: Notes
  /** The last log index, if this node is the leader. */
  readonly leaderLastIndex: () => Index | undefined
  /** Captures the state for hashing; see `StateMachine`. */
  readonly keep: (() => KeptState | undefined) | undefined
  readonly isIdleSince?: ApplyTarget["isIdleSince"]
  /** Replaces `keep` on a node with several state machines. */
  readonly machines?: ComparedMachines | undefined
  /** Called when this node's state hash is requested. `reached` must be called soon afterwards. */
  readonly onHashRequested: () => void
  /** Called when this node's state has diverged from the majority. */
  readonly onDiverged: (message: string, majority: ReadonlyArray<NodeId>, machine: string) => void
  /** Called when another member is outvoted, or when the states differ and there is no majority. */
  readonly onPeerDiverged?: (machine: string) => void
  /** Called when a comparison may have ended the quarantine. */
  readonly onVerdictRemoved?: () => void
  /** Whether this node applies entries, so that it will reach a requested index. */
  readonly isApplying?: () => boolean
  /** Whether diverged members rebuild their state by themselves. */
  readonly repairs: boolean
  readonly replay?: ReplayCheck | undefined
}

export class CheckContext {
  readonly options: Options
  /** Wakes `DivergenceCheck.run`. */
  readonly wakeup = Latch.makeUnsafe()
  /** Undefined if this node has no state to compare. */
  readonly machines: ComparedMachines | undefined
  readonly hashes: MachineHashes
  readonly schedule = new CheckSchedule()
  readonly progress: HashProgress
  readonly disputes: Disputes
  readonly quarantine: Quarantine
  readonly marks: CopyMarks

  /** `pinned` returns the indexes whose hashes must be kept. */
  constructor(options: Options, pinned: () => ReadonlyArray<Index>) {
    this.options = options
    this.machines = options.machines ?? (options.keep && soleMachine(options.keep, options.repairs))
    const ids = this.machines?.ids ?? [sole]
    this.hashes = new MachineHashes(ids, pinned)
    this.progress = new HashProgress(options.clock)
    this.disputes = new Disputes(ids, options)
    this.quarantine = new Quarantine(this.machines, this.hashes, { ...options, disputes: this.disputes })
    this.marks = new CopyMarks(this.machines?.ids ?? [], options)
  }

  get inUse(): ReadonlyArray<string> {
    return this.machines?.inUse() ?? [sole]
  }

  get members(): ReadonlyArray<NodeId> {
    return membersOf(this.options.membership())
  }
}
