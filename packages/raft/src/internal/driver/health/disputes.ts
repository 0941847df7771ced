/**
 * Tracks whether this node's state is disputed. A dispute starts when a hash mismatch raises a `state` alarm about this
 * node. It ends when the node's state matches a majority, or when the alarm is cleared. A dispute survives restarts.
 *
 * Members announce an unresolved tie (a mismatch without a majority). A node whose state is an unconfirmed copy joins
 * that tie, because it may have copied a disputed state and missed the comparison.
 */
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import type { Membership } from "../../../engine/data/membership/Membership.ts"
import type { Alarms } from "./alarms.ts"
import type { OperatorStore } from "./operatorStore.ts"
import { describeTie, type Divergence, membersOf } from "./stateHashes.ts"

export interface Options {
  readonly id: NodeId
  readonly alarms: Pick<Alarms, "all">
  readonly record?: Pick<OperatorStore, "read" | "write">
  readonly membership: () => Membership
  readonly lastAtStart: Index
}

export type Tie = Pick<Divergence, "after" | "members">

export class Disputes {
  private readonly options: Options
  /** Whether this node's state has differed from another member's, and has not matched a majority since. */
  isUnconfirmed: boolean
  /** The index of the latest tie that this node has reported or joined; 0 if there is none. */
  private tiedAt: Index
  /** Whether this node's latest divergence was a tie. */
  private isTied: boolean

  constructor(options: Options) {
    this.options = options
    const { lastAtStart, record } = options
    this.isUnconfirmed = record?.read("isUnconfirmed") === true
    this.isTied = record?.read("isTied") === true
    const tiedAt = record?.read("tiedAt")
    // A recovery may have shortened the log.
    this.tiedAt = typeof tiedAt === "number" ? Math.min(tiedAt, lastAtStart) : 0
  }

  /** The IDs in all `state` alarms that name this node. */
  private get named(): ReadonlyArray<NodeId> {
    const { alarms, id } = this.options
    const groups = alarms.all.flatMap(({ about, kind }) => kind === "state" ? [about.split(", ")] : [])
    return groups.filter((ids) => ids.includes(id)).flat()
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

  /** The tie to announce, if any. */
  get tie(): Tie | undefined {
    const members = this.isTied && this.isDisputed ? this.parties : []
    return members.length > 1 ? { after: this.tiedAt, members } : undefined
  }

  /** Records a divergence that involves this node. */
  open({ after, majority }: Divergence): void {
    const isTied = majority === undefined
    const tiedAt = isTied ? Math.max(this.tiedAt, after) : this.tiedAt
    if (!this.isUnconfirmed || isTied !== this.isTied || tiedAt > this.tiedAt) {
      this.options.record?.write({ isUnconfirmed: true, isTied, tiedAt })
    }
    this.isTied = isTied
    this.isUnconfirmed = true
    this.tiedAt = tiedAt
  }

  /** Records that this node's state matches a majority. */
  settle(): void {
    this.isUnconfirmed = false
    this.options.record?.write({ isUnconfirmed: false })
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
    const message = `${describeTie(tied, after)} (${id} copied another member's state, which may be wrong)`
    return { after, members: [...new Set([...tied, id])].sort(), majority: undefined, message }
  }
}
