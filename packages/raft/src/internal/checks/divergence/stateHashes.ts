/**
 * Collects the state hashes that members report, and finds the members that have diverged.
 *
 * The safety rule of the divergence check and of rebuilds: only independently computed states can outvote a member.
 * A state that was restored from another member's snapshot is a copy, and repeats that member's errors. A copy does not
 * count until a later comparison confirms it. `isDecisive` enforces the rule.
 */
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import { isVoter, type Membership } from "../../../engine/data/membership/Membership.ts"
import * as Quorum from "../../../engine/data/Quorum.ts"
import { formOf } from "../../machine/replayTrace.ts"
import { membersOf, silenceTimeout } from "../../machine/stateHolders.ts"

/** A mismatch between the members' states at one index. */
export interface Divergence {
  readonly after: Index
  /** The members that differ from the majority. If no majority agrees, all members that were compared. */
  readonly members: ReadonlyArray<NodeId>
  /** The members of a majority that has the same state, if there is one. */
  readonly majority: ReadonlyArray<NodeId> | undefined
  /** A description for operators. */
  readonly message: string
}

/** The node that collects the hashes: its ID, its membership and its current time. */
export interface Observer {
  readonly own: NodeId
  readonly membership: Membership
  readonly now: number
}

/** The hashes at one index. */
interface Comparison {
  readonly states: Map<NodeId, string>
  /** The members whose state was an unconfirmed copy. */
  readonly copies: Set<NodeId>
  /** When the first hash arrived, or the latest notice of a member whose hash is missing. */
  since: number
  /** Whether the hashes still need to be compared. */
  isPending: boolean
}

/** How many comparisons are retained. A lagging member reports its hash later than the others. */
const maxComparisons = 8

/**
 * Whether a group of members with equal states can outvote other states. The group must be a majority. Unconfirmed
 * copies count towards that majority in two cases only: all voters are in the group, or the group outnumbers the other
 * voters even without its copies. Witnesses hold no state, so they are on neither side.
 */
const isDecisive = (group: ReadonlyArray<NodeId>, { copies }: Comparison, membership: Membership): boolean => {
  const voters = membersOf(membership).filter((id) => isVoter(membership, id))
  const independent = voters.filter((id) => group.includes(id) && !copies.has(id))
  const outside = voters.filter((id) => !group.includes(id)).length
  return Quorum.isMajority(membership, outside === 0 || independent.length > outside ? group : independent)
}

/** The members that have reported each state. */
const groupsOf = ({ states }: Comparison): ReadonlyMap<string, ReadonlyArray<NodeId>> => {
  const groups = new Map<string, ReadonlyArray<NodeId>>()
  for (const [id, state] of states) groups.set(state, [...groups.get(state) ?? [], id])
  return groups
}

export class StateHashes {
  private readonly all = new Map<Index, Comparison>()
  private readonly pinned: () => ReadonlyArray<Index>

  /** `pinned` returns the indexes that this node is about to report. Comparisons at these indexes are never evicted. */
  constructor(pinned: () => ReadonlyArray<Index>) {
    this.pinned = pinned
  }

  /** Records a member's hash at an index. The first word of `state` identifies its encoding (`KeptState.form`). */
  add(after: Index, id: NodeId, state: string, now: number, isCopy: boolean): void {
    const comparison: Comparison = this.all.get(after) ??
      { states: new Map(), copies: new Set(), since: now, isPending: true }
    if (isCopy) comparison.copies.add(id)
    else comparison.copies.delete(id)
    comparison.states.set(id, state)
    comparison.isPending = true
    this.all.set(after, comparison)
    if (this.all.size <= maxComparisons) return
    const pinned = this.pinned()
    this.all.delete(Math.min(...[...this.all.keys()].filter((index) => !pinned.includes(index))))
  }

  /**
   * Must be called before `add`. If a member of the majority changes its hash, removes the outvoted members' hashes,
   * except this node's (`own`). The outvoted members may have been repaired since, so their old hashes must not count
   * toward a new majority.
   */
  expireOutvoted(after: Index, id: NodeId, state: string, { membership, now, own }: Observer): void {
    const comparison = this.all.get(after)
    if (comparison === undefined || (comparison.states.get(id) ?? state) === state) return
    const majority = [...groupsOf(comparison).values()].find((group) => isDecisive(group, comparison, membership))
    if (majority?.includes(id) !== true) return
    const states = new Map([...comparison.states].filter(([member]) => member === own || majority.includes(member)))
    if (states.size < comparison.states.size) this.all.set(after, { ...comparison, states, since: now })
  }

  /** Extends the wait for a member that is hashing at `index`. It hashes at later indexes afterwards. */
  onHashing(index: Index, id: NodeId, now: number): void {
    for (const [after, comparison] of this.all) if (after >= index && !comparison.states.has(id)) comparison.since = now
  }

  get(after: Index, id: NodeId): string | undefined {
    return this.all.get(after)?.states.get(id)
  }

  /** Removes a member's hashes, because its state has been replaced. With `at`, only the hash at that index. */
  forget(id: NodeId, at?: Index): void {
    for (const [after, { states }] of this.all) if (at === undefined || after === at) states.delete(id)
  }

  /** Restarts the comparison at an index. Only the hash of `id` is kept, so the other members must report again. */
  restart(after: Index, id: NodeId, now: number): void {
    const own = this.get(after, id)
    const isCopy = this.all.get(after)?.copies.has(id) === true
    this.all.delete(after)
    if (own !== undefined) this.add(after, id, own, now, isCopy)
  }

  /** The last index at which all of `ids` matched a majority, which may include copies; 0 if there is none. */
  lastAgreement(ids: ReadonlyArray<NodeId>, membership: Membership): Index {
    const agreed = [...this.all].filter(([, { states }]) => {
      const state = states.get(ids[0] ?? "")
      const same = [...states.keys()].filter((id) => states.get(id) === state)
      return ids.every((id) => same.includes(id)) && Quorum.isMajority(membership, same)
    })
    return Math.max(0, ...agreed.map(([after]) => after))
  }

  /**
   * Whether a comparison at or after `index` has a group that passes `isDecisive`. With `id`, the group must include
   * that member.
   */
  isDecided(index: Index, membership: Membership, id?: NodeId): boolean {
    return [...this.all].some(([after, comparison]) =>
      after >= index &&
      [...groupsOf(comparison).values()].some((group) =>
        (id === undefined || group.includes(id)) && isDecisive(group, comparison, membership)
      )
    )
  }

  /**
   * Whether a comparison at or after `index` confirms the state of `id`. Either `id` is in a decisive group, or all
   * `peers` have reported and there is no mismatch.
   */
  isConfirmed(index: Index, id: NodeId, peers: ReadonlyArray<NodeId>, membership: Membership): boolean {
    return this.isDecided(index, membership, id) || [...this.all].some(([after, comparison]) => {
      const { states } = comparison
      const own = states.get(id)
      return after >= index && own !== undefined && peers.every((peer) => states.has(peer)) &&
        divergenceOf(after, comparison, own, membership) === undefined
    })
  }

  /** Whether all of `ids` have reported the same state at one index, at or after `index`. */
  areEqual(index: Index, ids: ReadonlyArray<NodeId>): boolean {
    return [...this.all].some(([after, { states }]) =>
      after >= index && ids.every((id) => states.has(id) && states.get(id) === states.get(ids[0] ?? id))
    )
  }

  /** Whether a majority has reported a hash at this index. */
  hasQuorum(after: Index, membership: Membership): boolean {
    return Quorum.isMajority(membership, [...this.all.get(after)?.states.keys() ?? []])
  }

  /** Whether all members have reported their hash at this index. */
  isComplete(after: Index, membership: Membership): boolean {
    return membersOf(membership).every((id) => this.get(after, id) !== undefined)
  }

  /** The next time at which a comparison with a mismatch stops waiting for missing hashes; see `findDivergences`. */
  nextDeadline(id: NodeId): number {
    const waiting = [...this.all.values()].filter(({ isPending, states }) =>
      isPending && states.has(id) && new Set(states.values()).size > 1
    )
    return Math.min(...waiting.map(({ since }) => since + silenceTimeout))
  }

  /**
   * Compares the hash of `id` with the other members' hashes in each pending comparison. While no majority agrees,
   * waits for the remaining members, unless they are silent.
   */
  findDivergences(id: NodeId, membership: Membership, now: number): ReadonlyArray<Divergence> {
    return [...this.all].flatMap(([after, comparison]) => {
      const own = comparison.states.get(id)
      if (!comparison.isPending || own === undefined) return []
      const found = divergenceOf(after, comparison, own, membership)
      const isFinal = this.isComplete(after, membership) || now - comparison.since >= silenceTimeout
      if (isFinal) comparison.isPending = false
      return found !== undefined && (isFinal || found.majority !== undefined) ? [found] : []
    })
  }
}

const describeTie = (members: ReadonlyArray<NodeId>, after: Index): string =>
  `the states of ${members.join(", ")} have diverged after entry ${after}, and no majority agrees`

/**
 * Compares all hashes that have the same form as `own`. Ignores removed members, whose old hashes would raise the alarm
 * again after an operator has replaced them.
 */
const divergenceOf = (
  after: Index,
  comparison: Comparison,
  own: string,
  membership: Membership
): Divergence | undefined => {
  const current = membersOf(membership).toSorted()
  const groups = [...groupsOf(comparison)]
    .map(([state, ids]) => formOf(state) === formOf(own) ? current.filter((id) => ids.includes(id)) : [])
    .filter((group) => group.length > 0)
  if (groups.length < 2) return undefined
  const majority = groups.find((group) => isDecisive(group, comparison, membership))
  const members = groups.flatMap((group) => group === majority ? [] : group).sort()
  const copies = members.filter((id) => comparison.copies.has(id)).join(", ")
  const uncounted = copies === "" ? "" : ` (${copies} copied another member's state, which counts only once)`
  const message = majority !== undefined
    ? `the state of ${members.join(", ")} has diverged from ${majority.join(", ")} after entry ${after}`
    : describeTie(members, after) + uncounted
  return { after, members, majority, message }
}
