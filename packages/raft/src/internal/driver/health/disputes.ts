/**
 * Tracks whether this node's state is disputed. A dispute starts when a hash mismatch raises a `state` alarm about this
 * node. It ends when the node's state matches a majority, or when the alarm is cleared. A dispute survives restarts.
 */
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import type { Membership } from "../../../engine/data/membership/Membership.ts"
import type { Alarms } from "./alarms.ts"
import type { OperatorStore } from "./operatorStore.ts"
import { type Divergence, membersOf } from "./stateHashes.ts"

export interface Options {
  readonly id: NodeId
  readonly alarms: Pick<Alarms, "all">
  readonly record?: Pick<OperatorStore, "read" | "write">
  readonly membership: () => Membership
  readonly lastAtStart: Index
}

export class Disputes {
  private readonly options: Options
  /** Whether this node's state has differed from another member's, and has not matched a majority since. */
  isUnconfirmed: boolean
  /** The index of the latest tie (a mismatch without a majority) that this node has reported; 0 if there is none. */
  private tiedAt: Index
  /** The parties to each peer's dispute, according to the peer's latest message. */
  private readonly ofPeers = new Map<NodeId, ReadonlyArray<NodeId>>()

  constructor(options: Options) {
    this.options = options
    const { lastAtStart, record } = options
    this.isUnconfirmed = record?.read("isUnconfirmed") === true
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

  /** Records a divergence that involves this node. */
  open({ after, majority }: Divergence): void {
    const tiedAt = majority === undefined ? Math.max(this.tiedAt, after) : this.tiedAt
    if (!this.isUnconfirmed || tiedAt > this.tiedAt) this.options.record?.write({ isUnconfirmed: true, tiedAt })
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

  onPeerMessage(peer: NodeId, parties: ReadonlyArray<NodeId> | undefined): void {
    if (parties === undefined) this.ofPeers.delete(peer)
    else this.ofPeers.set(peer, parties)
  }

  /** Whether any of `peers` reports a dispute with `member`. */
  isReported(member: NodeId, peers: ReadonlyArray<NodeId>): boolean {
    return peers.some((peer) => this.ofPeers.get(peer)?.includes(member) === true)
  }
}
