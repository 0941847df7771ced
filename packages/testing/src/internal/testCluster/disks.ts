/**
 * The in-memory disks of a simulated cluster, and the operator that repairs the cluster after corruption or disk loss.
 *
 * The leader resends entries lost to corruption. A node that lost its disk is always replaced by a node with a
 * new ID.
 */
import type { Membership } from "effect-raft/engine"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import type * as Raft from "effect-raft/Raft"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Struct from "effect/Struct"
import * as Backup from "./backup.ts"

type Status = Effect.Success<Raft.Raft["Service"]["status"]>

/** The operator's view of the cluster. */
export interface ClusterView {
  readonly ids: ReadonlyArray<string>
  readonly nodes: ReadonlyMap<string, { readonly id: string; readonly raft: Raft.Raft["Service"] }>
  readonly leader: Effect.Effect<{ readonly id: string; readonly raft: Raft.Raft["Service"] } | undefined>
  readonly kill: (id: string) => Effect.Effect<void>
  /** Whether every remote client could have received the current member list. */
  readonly clientsKnowMembers: boolean
  /** Called after a member was replaced. */
  readonly membersChanged: () => void
  /** Retires a node and its disk. Returns the ID of a new node with the same attributes. */
  readonly replaceByNew: (id: string) => string
}

/** The timeout for a membership change, in milliseconds. */
const changeTimeout = 3000

/**
 * Returns how many voters may lose their disks together. Every committed entry must remain on a voter that can become
 * leader, and the intact voters must be a quorum.
 */
const toleratedLosses = (voters: ReadonlyArray<Membership.Member>): number => {
  const majority = Math.floor(voters.length / 2) + 1
  const unelectable = voters.filter(({ isWitness, priority }) => isWitness === true || priority === 0).length
  return Math.max(0, Math.min(majority - 1 - unelectable, voters.length - majority))
}

/** Returns the change that replaces a member, keeping its role, priority and metadata. */
const replacement = ({ members }: Status, old: string, successor: string): Membership.Change => ({
  _tag: "Replace",
  members: members.map((member) =>
    member.id === old
      ? { ...Struct.omit(member, ["role", "incarnation"]), id: successor, address: successor }
      : Struct.omit(member, ["role"])
  ),
  voters: members.flatMap(({ id, role }) => role === "learner" ? [] : [id === old ? successor : id])
})

export class Disks {
  private readonly view: ClusterView
  private readonly disks = new Map<string, MemoryStorage.MemoryDisk>()
  /** Maps the ID of each lost node to the ID of its pending replacement. */
  private readonly successors = new Map<string, string>()

  constructor(view: ClusterView) {
    this.view = view
  }

  /** Returns a node's disk, which is initially empty. */
  of(id: string): MemoryStorage.MemoryDisk {
    return this.disks.getOrInsertComputed(id, () => MemoryStorage.makeDisk())
  }

  /** Replaces all disks with those of a restored cluster. */
  restore(backup: Backup.Backup, cluster: string, number: number): void {
    const { ids } = this.view
    this.successors.clear()
    for (const id of ids) this.disks.set(id, Backup.restore(backup, cluster, number, ids, id))
  }

  private get areIntact(): boolean {
    return this.successors.size === 0 && this.view.ids.every((id) => this.disks.get(id)?.damaged === undefined)
  }

  /**
   * Returns the members if the cluster is stable: all disks are intact, and all nodes are voters with the same leader.
   * Otherwise returns an empty list.
   */
  private readonly stableMembers = Effect.gen({ self: this }, function*() {
    const { ids, leader, nodes } = this.view
    const leading = yield* leader
    if (leading === undefined || !this.areIntact) return []
    const statuses = yield* Effect.forEach([...nodes.values()], ({ raft }) => raft.status)
    const { commit, members, membershipIndex, term } = yield* leading.raft.status
    const isStable = statuses.length === ids.length && membershipIndex <= commit && members.length === ids.length
      && members.every(({ role }) => role === "voter")
      && statuses.every((status) => status.term === term && status.leader === leading.id)
    return isStable ? members : []
  })

  /** Whether the cluster has recovered from earlier faults. */
  readonly areStable: Effect.Effect<boolean> = Effect.map(this.stableMembers, (members) => members.length > 0)

  /**
   * How many disks may be corrupted or lost now. It is 0 until the cluster has recovered from earlier faults and all
   * members vote. It is also 0 while a client has a stale member list, because the fault could remove the last member
   * that the client knows.
   */
  readonly spare: Effect.Effect<number> = Effect.map(
    this.stableMembers,
    (members) => this.view.clientsKnowMembers ? toleratedLosses(members) : 0
  )

  /** Kills the node and corrupts its log, starting at a random entry. */
  readonly damage = Effect.fnUntraced({ self: this }, function*(id: string) {
    yield* this.view.kill(id)
    const disk = this.of(id)
    const { boundary, last } = disk.recovered.log
    if (last > boundary.index) MemoryStorage.damage(disk, yield* Random.nextIntBetween(boundary.index + 1, last))
  })

  /** Kills the node permanently. Returns the ID of its replacement, which is not started yet. */
  readonly lose = (id: string): Effect.Effect<string> => Effect.andThen(this.view.kill(id), this.replace(id))

  /** Allocates a replacement for a node without starting it. The old node may keep running until it is replaced. */
  readonly replace = (id: string): Effect.Effect<string> =>
    Effect.sync(() => {
      const successor = this.view.replaceByNew(id)
      this.successors.set(id, successor)
      return successor
    })

  /**
   * Performs the next repair step. Returns whether the cluster is repaired: all disks are intact, and all lost members
   * are replaced.
   */
  readonly repair: Effect.Effect<boolean> = Effect.gen({ self: this }, function*() {
    for (const [old, successor] of this.successors) {
      const leading = yield* this.view.leader
      if (leading === undefined) return false
      const status = yield* leading.raft.status
      const isMember = (id: string) => status.members.some((member) => member.id === id)
      if (!isMember(old) && status.membershipIndex <= status.commit) {
        this.successors.delete(old)
        this.view.membersChanged()
        continue
      }
      // Do not resend a replacement that has started. It will complete, under the next leader if necessary.
      if (isMember(successor) || !isMember(old)) return false
      const change = leading.raft.changeMembership(replacement(status, old, successor))
      yield* Effect.option(Effect.timeout(change, changeTimeout))
      return false
    }
    return this.areIntact
  })
}
