/**
 * Tracks whether this node's state is disputed. A dispute starts when a hash mismatch raises a `state` alarm about this
 * node. It ends when the node's state matches a majority, or when the alarm is cleared. A dispute survives restarts.
 *
 * A disputed node serves no backup and no rebuild. It still replicates: a member that needs a snapshot can never reach
 * the leader's index from its own state, so keeping that member behind could not decide the dispute.
 */
import * as Equal from "effect/Equal"
import * as Schema from "effect/Schema"
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import type { Membership } from "../../../engine/data/membership/Membership.ts"
import type { Alarms } from "../../alarms/alarms.ts"
import type { OperatorStore } from "../../alarms/operatorStore.ts"
import { membersOf } from "../../machine/stateHolders.ts"
import type { MachineDivergence } from "./machineHashes.ts"

export interface Options {
  readonly id: NodeId
  readonly alarms: Pick<Alarms, "all">
  readonly record?: Pick<OperatorStore, "read" | "write">
  readonly membership: () => Membership
  readonly lastAtStart: Index
}

const isMachineList = Schema.is(Schema.Array(Schema.String))

export class Disputes {
  private readonly options: Options
  /** Whether this node's state has differed from another member's, and has not matched a majority since. */
  isUnconfirmed: boolean
  /** The index of the latest tie that this node has reported; 0 if there is none. */
  tiedAt: Index
  /** The state machines that have caused `isUnconfirmed`. */
  private disputed: ReadonlyArray<string>
  /**
   * The state machines that differ without a majority (a tie), and must be set aside before a snapshot replaces them.
   * Excludes `replaced`, so that a long dispute does not displace the original state with copies.
   */
  toSetAside: ReadonlyArray<string>
  /** The tied state machines that a snapshot has replaced during this dispute. */
  private replaced: ReadonlyArray<string>

  /** `machines` lists all state machines of this node. */
  constructor(machines: ReadonlyArray<string>, options: Options) {
    this.options = options
    const { lastAtStart, record } = options
    // Older versions stored only the alarm.
    this.isUnconfirmed = (record?.read("isUnconfirmed") ?? this.named.length > 1) === true
    // Older versions did not store which state machines differed, so assume that all did.
    const disputed = record?.read("disputed")
    this.disputed = isMachineList(disputed) && disputed.length > 0 ? disputed : machines
    const tied = record?.read("tied") ?? machines
    const replaced = record?.read("replaced")
    const listed = this.isUnconfirmed && isMachineList(tied) ? tied : []
    // Adding or removing a part can change a state machine's ID. An unknown ID stands for all state machines.
    this.toSetAside = listed.every((machine) => machines.includes(machine)) ? listed : machines
    this.replaced = this.isUnconfirmed && isMachineList(replaced) ? replaced : []
    const tiedAt = record?.read("tiedAt")
    // Cap the index at the end of the log, because a recovery may have shortened the log.
    this.tiedAt = typeof tiedAt === "number" ? Math.min(tiedAt, lastAtStart) : 0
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

  /** Records a divergence that involves this node. */
  open({ after, machine, majority }: MachineDivergence): void {
    if (majority === undefined) this.tiedAt = Math.max(this.tiedAt, after)
    this.disputed = [...new Set([...this.isUnconfirmed ? this.disputed : [], machine])]
    this.isUnconfirmed = true
    const others = this.toSetAside.filter((each) => each !== machine)
    this.toSetAside = majority === undefined && !this.replaced.includes(machine) ? [...others, machine].sort() : others
    this.persist()
  }

  /** Records that another member's snapshot has replaced these state machines. */
  onReplaced(machines: ReadonlyArray<string>): void {
    if (this.toSetAside.length === 0) return
    this.replaced = [...this.replaced, ...this.toSetAside.filter((each) => machines.includes(each))]
    this.toSetAside = this.toSetAside.filter((each) => !machines.includes(each))
    this.persist()
  }

  private persist(): void {
    const { disputed, isUnconfirmed, options: { record }, replaced, tiedAt, toSetAside: tied } = this
    const sections = { isUnconfirmed, disputed, tied, tiedAt, replaced }
    if (Object.entries(sections).some(([name, value]) => !Equal.equals(record?.read(name), value))) {
      record?.write(sections)
    }
  }

  /** Records that this node's state matches a majority. */
  settle(): void {
    this.isUnconfirmed = false
    this.disputed = this.toSetAside = this.replaced = []
    this.persist()
  }

  /** Ends the dispute if it is only about the `repaired` state machines. */
  settleIfOnly(repaired: ReadonlyArray<string>): void {
    if (this.disputed.every((machine) => repaired.includes(machine))) this.settle()
  }
}
