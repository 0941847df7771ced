/**
 * Tracks whether this node's state is disputed. A dispute starts when a hash mismatch raises a `state` alarm about this
 * node. It ends when the node's state matches a majority, or when the alarm is cleared. A dispute survives restarts.
 *
 * A tie is a mismatch without a majority. A tied node may hold the only correct state, so it installs no snapshot. The
 * snapshot's receiver enforces this rule, because the sender may have missed the tie. A lagging node cannot compare its
 * own state, so a tie also ends when the other members form a majority of independently computed states.
 *
 * The receiver may have missed the tie too, so tied members announce it. A node that has restored another member's
 * snapshot may have copied a disputed state. If its copy is still unconfirmed, that node joins the announced tie, and
 * then withholds its snapshot from voters.
 */
import * as Equal from "effect/Equal"
import * as Schema from "effect/Schema"
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import type { Membership } from "../../../engine/data/membership/Membership.ts"
import type { Alarms } from "./alarms.ts"
import { type MachineDivergence, sole } from "./machineHashes.ts"
import type { OperatorStore } from "./operatorStore.ts"
import { type Divergence, membersOf } from "./stateHashes.ts"

export interface Options {
  readonly id: NodeId
  readonly alarms: Pick<Alarms, "all">
  readonly record?: Pick<OperatorStore, "read" | "write">
  readonly membership: () => Membership
  readonly lastAtStart: Index
}

export type Tie = Pick<Divergence, "after" | "members">

const isMachineList = Schema.is(Schema.Array(Schema.String))

export class Disputes {
  private readonly options: Options
  /** Whether this node's state has differed from another member's, and has not matched a majority since. */
  isUnconfirmed: boolean
  /** The index of the latest tie that this node has reported or joined; 0 if there is none. */
  tiedAt: Index
  /** The state machines whose tie has not ended. Ignored once the alarm is cleared. */
  private tied: ReadonlyArray<string>
  /** The state machines that have caused `isUnconfirmed`. */
  private disputed: ReadonlyArray<string>
  /** Whether a tie was unresolved after the latest divergence. Unlike `tied`, this outlasts a snapshot install. */
  private wasTied: boolean

  /** `machines` lists all state machines of this node. */
  constructor(machines: ReadonlyArray<string>, options: Options) {
    this.options = options
    const { lastAtStart, record } = options
    // Older versions store only the alarm. If it names this node and another member, assume a tie at the last index.
    if (record?.read("tied") === undefined && record?.read("isUnconfirmed") !== false && this.named.length > 1) {
      record?.write({ isUnconfirmed: true, tied: [sole], tiedAt: lastAtStart })
    }
    this.isUnconfirmed = record?.read("isUnconfirmed") === true
    // Older versions do not store which state machines differed, so assume that all did.
    const disputed = record?.read("disputed")
    this.disputed = isMachineList(disputed) && disputed.length > 0 ? disputed : machines
    const tied = record?.read("tied")
    this.tied = isMachineList(tied) ? tied : []
    const tiedAt = record?.read("tiedAt")
    // Cap the index at the end of the log, because a recovery may have shortened the log.
    this.tiedAt = typeof tiedAt === "number" ? Math.min(tiedAt, lastAtStart) : 0
    this.wasTied = this.tied.length > 0 || (record?.read("wasTied") ?? this.tiedAt > 0) === true
  }

  /** The IDs in all `state` alarms that name this node. */
  private get named(): ReadonlyArray<NodeId> {
    const { alarms, id } = this.options
    return alarms.all.flatMap(({ members = [] }) => members.includes(id) ? members : [])
  }

  get isDisputed(): boolean {
    const { id, membership } = this.options
    return this.isUnconfirmed && this.named.length > 0 && membersOf(membership()).some((member) => member !== id)
  }

  /** The members in the dispute: this node, and every member that shares a `state` alarm with it. */
  get parties(): ReadonlyArray<NodeId> {
    const { named, options: { id, membership } } = this
    return membersOf(membership()).filter((member) => member === id || named.includes(member))
  }

  /**
   * A majority that includes copies ends the dispute only if all of these members match that majority. After a tie, any
   * party may be the correct one. A member that was outvoted together with this node is known to be wrong, so it is
   * omitted.
   */
  get mustMatch(): ReadonlyArray<NodeId> {
    return this.wasTied ? this.parties : [this.options.id]
  }

  /** The state machines with an unresolved tie. */
  get tiedMachines(): ReadonlyArray<string> {
    return this.tied.length === 0 || this.isDisputed ? this.tied : []
  }

  /** The tie to announce, if any. */
  get tie(): Tie | undefined {
    const members = this.tiedMachines.length > 0 ? this.parties : []
    return members.length > 1 ? { after: this.tiedAt, members } : undefined
  }

  /** Records a divergence that involves this node. */
  open({ after, machine, majority }: MachineDivergence): void {
    const others = this.tiedMachines.filter((each) => each !== machine)
    const tied = majority === undefined ? [...others, machine].sort() : others
    const tiedAt = majority === undefined ? Math.max(this.tiedAt, after) : this.tiedAt
    const disputed = [...new Set([...this.isUnconfirmed ? this.disputed : [], machine])]
    const wasTied = tied.length > 0
    const before = [this.disputed, this.tied, this.tiedAt, this.wasTied]
    if (!this.isUnconfirmed || !Equal.equals([disputed, tied, tiedAt, wasTied], before)) {
      this.options.record?.write({ isUnconfirmed: true, disputed, tied, tiedAt, wasTied })
    }
    this.wasTied = wasTied
    this.disputed = disputed
    this.tied = tied
    this.isUnconfirmed = true
    this.tiedAt = tiedAt
  }

  /** Ends the tie of each state machine for which `hasEnded` returns true. */
  endTies(hasEnded: (machine: string, tiedAt: Index) => boolean): void {
    const tied = this.tied.filter((machine) => !hasEnded(machine, this.tiedAt))
    if (tied.length < this.tied.length) this.options.record?.write({ tied })
    this.tied = tied
  }

  /** Records that this node's state matches a majority. */
  settle(): void {
    this.isUnconfirmed = false
    this.options.record?.write({ isUnconfirmed: false, disputed: [] })
  }

  /** Ends the dispute if it is only about the `repaired` state machines, and none of them is in a tie. */
  settleIfOnly(repaired: ReadonlyArray<string>): void {
    if (this.tiedMachines.length === 0 && this.disputed.every((machine) => repaired.includes(machine))) this.settle()
  }

  /** Whether this node has already reported this tie or a later tie, and the alarm has been cleared since. */
  isClearedTie({ after, majority }: Divergence): boolean {
    return majority === undefined && after <= this.tiedAt && this.named.length === 0
  }

  /**
   * Returns the divergence with which this node joins an announced tie. A node joins each tie only once, so a cleared
   * alarm stays cleared. Removed members are ignored, because a lagging sender may still list them.
   */
  toJoin({ after, members }: Tie): Divergence | undefined {
    const { id, membership } = this.options
    const tied = membersOf(membership()).filter((member) => members.includes(member)).sort()
    if (after <= this.tiedAt || tied.length < 2) return undefined
    const message =
      `${tied.join(", ")} report that states have diverged after entry ${after}, and no majority agrees ` +
      `(${id} copied another member's state, which may be wrong)`
    return { after, members: [...new Set([...tied, id])].sort(), majority: undefined, message }
  }
}
