/** Collects the state hashes that members report, and finds the members that have diverged. */
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import { type Membership, reachable } from "../../../engine/data/membership/Membership.ts"
import * as Quorum from "../../../engine/data/Quorum.ts"

/** A mismatch between the members' states at one index. */
export interface Divergence {
  /** The members that differ from the majority. If no majority agrees, all members that were compared. */
  readonly members: ReadonlyArray<NodeId>
  /** Whether a majority has the same state. */
  readonly hasMajority: boolean
  /** A description for operators. */
  readonly message: string
}

/** The hashes at one index. */
interface Comparison {
  readonly states: Map<NodeId, string>
  /** When the first hash arrived. */
  readonly since: number
  /** Whether the hashes still need to be compared. */
  isPending: boolean
}

/** How many comparisons are retained. A lagging member reports its hash later than the others. */
const maxComparisons = 8

/** After this many milliseconds, hashes are compared even if some members have not reported. */
const reportTimeout = 1000

/** The members that hold state, which excludes witnesses. */
export const membersOf = (membership: Membership): ReadonlyArray<NodeId> =>
  reachable(membership).flatMap(({ id, isWitness }) => isWitness === true ? [] : [id])

export class StateHashes {
  private readonly all = new Map<Index, Comparison>()

  /** Records a member's hash at an index. The first word of `state` is its form; see `KeptState`. */
  add(after: Index, id: NodeId, state: string, now: number): void {
    const comparison = this.all.get(after) ?? { states: new Map<NodeId, string>(), since: now, isPending: true }
    comparison.states.set(id, state)
    comparison.isPending = true
    this.all.set(after, comparison)
    if (this.all.size > maxComparisons) this.all.delete(Math.min(...this.all.keys()))
  }

  get(after: Index, id: NodeId): string | undefined {
    return this.all.get(after)?.states.get(id)
  }

  /** Whether all members have reported their hash at this index. */
  isComplete(after: Index, membership: Membership): boolean {
    return membersOf(membership).every((id) => this.get(after, id) !== undefined)
  }

  /**
   * Compares the hash of `id` with the other members' hashes in each pending comparison. While no majority agrees,
   * waits up to `reportTimeout` for the remaining members.
   */
  findDivergences(id: NodeId, membership: Membership, now: number): ReadonlyArray<Divergence> {
    return [...this.all].flatMap(([after, comparison]) => {
      const own = comparison.states.get(id)
      if (!comparison.isPending || own === undefined) return []
      const found = divergenceOf(after, comparison.states, own, membership)
      const isFinal = this.isComplete(after, membership) || now - comparison.since >= reportTimeout
      if (isFinal) comparison.isPending = false
      return found !== undefined && (isFinal || found.hasMajority) ? [found] : []
    })
  }
}

const formOf = (state: string): string | undefined => state.split(" ")[0]

/** Compares all hashes that have the same form as `own`. */
const divergenceOf = (
  after: Index,
  states: ReadonlyMap<NodeId, string>,
  own: string,
  membership: Membership
): Divergence | undefined => {
  const groups = new Map<string, Array<NodeId>>()
  for (const [id, state] of states) {
    if (formOf(state) === formOf(own)) groups.set(state, [...groups.get(state) ?? [], id])
  }
  if (groups.size < 2) return undefined
  const majority = [...groups.values()].find((group) => Quorum.isMajority(membership, group))
  const hasMajority = majority !== undefined
  const members = [...groups.values()].flatMap((group) => group === majority ? [] : group).sort()
  const message = hasMajority
    ? `the state of ${members.join(", ")} has diverged from ${majority.sort().join(", ")} after entry ${after}`
    : `the states of ${members.join(", ")} have diverged after entry ${after}, and no majority agrees`
  return { members, hasMajority, message }
}
