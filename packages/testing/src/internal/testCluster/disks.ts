/**
 * The disks of a simulated cluster in memory, and the operator who repairs the cluster when one is damaged or lost.
 *
 * The leader sends a damaged node what it lacks. A lost disk is never replaced under the old name: a new node takes the
 * place of the old one.
 */
import type { Membership } from "effect-raft/engine"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import type * as Raft from "effect-raft/Raft"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Struct from "effect/Struct"
import * as Backup from "./backup.ts"

type Status = Effect.Success<Raft.Raft["Service"]["status"]>

/** What the operator sees and does. */
export interface Site {
  readonly ids: ReadonlyArray<string>
  readonly nodes: ReadonlyMap<string, { readonly id: string; readonly raft: Raft.Raft["Service"] }>
  readonly leader: Effect.Effect<{ readonly id: string; readonly raft: Raft.Raft["Service"] } | undefined>
  readonly kill: (id: string) => Effect.Effect<void>
  /** Whether all clients outside can know the members. */
  readonly clientsKnowMembers: boolean
  /** A new member has taken the place of another one. */
  readonly membersChanged: () => void
  /** Gives up a node and its disk. Returns the name of a new node, which is described like the old one. */
  readonly replaceByNew: (id: string) => string
}

/** How long the operator waits for a change of members, in milliseconds. */
const patience = 3000

/**
 * How many voters may lose their disks at once. Every committed entry must remain on a disk of a voter that can lead,
 * and the sound voters must be a majority.
 */
const bearable = (voters: ReadonlyArray<Membership.Member>): number => {
  const majority = Math.floor(voters.length / 2) + 1
  const unable = voters.filter(({ isWitness, priority }) => isWitness === true || priority === 0).length
  return Math.max(0, Math.min(majority - 1 - unable, voters.length - majority))
}

/** A new member takes the place of another one, with its vote, priority and metadata. */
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
  private readonly site: Site
  private readonly disks = new Map<string, MemoryStorage.MemoryDisk>()
  /** The new nodes that are to replace lost ones, by the names of these. */
  private readonly successors = new Map<string, string>()

  constructor(site: Site) {
    this.site = site
  }

  /** The disk of a node. It is empty at first. */
  of(id: string): MemoryStorage.MemoryDisk {
    const disk = this.disks.get(id) ?? MemoryStorage.makeDisk()
    this.disks.set(id, disk)
    return disk
  }

  /** Replaces all disks by those of a new cluster. */
  restore(backup: Backup.Backup, cluster: string, number: number): void {
    const { ids } = this.site
    this.successors.clear()
    for (const id of ids) this.disks.set(id, Backup.restore(backup, cluster, number, ids, id))
  }

  private get areWhole(): boolean {
    return this.successors.size === 0 && this.site.ids.every((id) => this.disks.get(id)?.damaged === undefined)
  }

  /** The members, if all disks are sound and all nodes follow one leader as voters. Otherwise there are none. */
  private readonly calmMembers = Effect.gen({ self: this }, function*() {
    const { ids, leader, nodes } = this.site
    const leading = yield* leader
    if (leading === undefined || !this.areWhole) return []
    const statuses = yield* Effect.forEach([...nodes.values()], ({ raft }) => raft.status)
    const { commit, members, membershipIndex, term } = yield* leading.raft.status
    const isCalm = statuses.length === ids.length && membershipIndex <= commit && members.length === ids.length
      && members.every(({ role }) => role === "voter")
      && statuses.every((status) => status.term === term && status.leader === leading.id)
    return isCalm ? members : []
  })

  /** Whether the cluster has recovered from earlier faults. */
  readonly areCalm: Effect.Effect<boolean> = Effect.map(this.calmMembers, (members) => members.length > 0)

  /**
   * How many disks may be damaged or lost now. It is 0 while the cluster has not recovered from earlier faults, or a
   * member does not vote. It is also 0 while a client does not know the new members: if all others went as well, it
   * would know nobody.
   */
  readonly spare: Effect.Effect<number> = Effect.map(
    this.calmMembers,
    (members) => this.site.clientsKnowMembers ? bearable(members) : 0
  )

  /** Kills the node and damages its log from a random entry on. */
  readonly damage = Effect.fnUntraced({ self: this }, function*(id: string) {
    yield* this.site.kill(id)
    const disk = this.of(id)
    const { boundary, last } = disk.recovered.log
    if (last > boundary.index) MemoryStorage.damage(disk, yield* Random.nextIntBetween(boundary.index + 1, last))
  })

  /** Kills the node for good. Returns the name of the new node that is to take its place, and is not started yet. */
  readonly lose = (id: string): Effect.Effect<string> => Effect.andThen(this.site.kill(id), this.replace(id))

  /**
   * Gives a node a successor, which is not started yet. The old node may go on until the new one has taken its place.
   */
  readonly replace = (id: string): Effect.Effect<string> =>
    Effect.sync(() => {
      const successor = this.site.replaceByNew(id)
      this.successors.set(id, successor)
      return successor
    })

  /**
   * Does what an operator can do now for the cluster to become whole. Returns whether it is: all disks are sound, and
   * new members have taken the place of the lost ones.
   */
  readonly repair: Effect.Effect<boolean> = Effect.gen({ self: this }, function*() {
    for (const [old, successor] of this.successors) {
      const leading = yield* this.site.leader
      if (leading === undefined) return false
      const status = yield* leading.raft.status
      const isMember = (id: string) => status.members.some((member) => member.id === id)
      if (!isMember(old) && status.membershipIndex <= status.commit) {
        this.successors.delete(old)
        this.site.membersChanged()
        continue
      }
      // A change that has begun is finished, by the next leader if need be.
      if (isMember(successor) || !isMember(old)) return false
      const change = leading.raft.changeMembership(replacement(status, old, successor))
      yield* Effect.option(Effect.timeout(change, patience))
      return false
    }
    return this.areWhole
  })
}
