/** What the members have told of their states, and which of them differ. */
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import { type Membership, reachable } from "../../../engine/data/membership/Membership.ts"
import * as Quorum from "../../../engine/data/Quorum.ts"

/** Members whose states are not the same after an entry. */
export interface Difference {
  /** Those whose state is not that of a majority. If there is no majority, all that were compared. */
  readonly members: ReadonlyArray<NodeId>
  /** Whether a majority has the same state. */
  readonly isClear: boolean
  /** A sentence about it. */
  readonly what: string
}

/** The states after one entry. */
interface Comparison {
  readonly states: Map<NodeId, string>
  /** When the first member told its state. */
  readonly since: number
  /** A member has told something that is not judged yet. */
  isOpen: boolean
}

/** So many comparisons are remembered: a member that is behind tells its state later than the others. */
const mostCompared = 8

/** After so many milliseconds, members are compared although others have told nothing. */
const patience = 1000

/** Members that have a state. */
export const membersOf = (membership: Membership): ReadonlyArray<NodeId> =>
  reachable(membership).flatMap(({ id, isWitness }) => isWitness === true ? [] : [id])

export class StateHashes {
  private readonly all = new Map<Index, Comparison>()

  /** Records what the state of a member is after an entry. Its first word is the form, see `KeptState`. */
  add(after: Index, id: NodeId, state: string, now: number): void {
    const comparison = this.all.get(after) ?? { states: new Map<NodeId, string>(), since: now, isOpen: true }
    comparison.states.set(id, state)
    comparison.isOpen = true
    this.all.set(after, comparison)
    if (this.all.size > mostCompared) this.all.delete(Math.min(...this.all.keys()))
  }

  get(after: Index, id: NodeId): string | undefined {
    return this.all.get(after)?.states.get(id)
  }

  /** Whether all members have told their state after the entry. */
  isComplete(after: Index, membership: Membership): boolean {
    return membersOf(membership).every((id) => this.get(after, id) !== undefined)
  }

  /**
   * Compares the state of `id` with those of the others, wherever there is something new. Waits a moment for all
   * members as long as no majority has the same state.
   */
  judge(id: NodeId, membership: Membership, now: number): ReadonlyArray<Difference> {
    return [...this.all].flatMap(([after, comparison]) => {
      const own = comparison.states.get(id)
      if (!comparison.isOpen || own === undefined) return []
      const found = differenceOf(after, comparison.states, own, membership)
      const isOver = this.isComplete(after, membership) || now - comparison.since >= patience
      if (isOver) comparison.isOpen = false
      return found !== undefined && (isOver || found.isClear) ? [found] : []
    })
  }
}

const formOf = (state: string): string | undefined => state.split(" ")[0]

/** Compares all states that have the same form as `own`. */
const differenceOf = (
  after: Index,
  states: ReadonlyMap<NodeId, string>,
  own: string,
  membership: Membership
): Difference | undefined => {
  const sides = new Map<string, Array<NodeId>>()
  for (const [id, state] of states) {
    if (formOf(state) === formOf(own)) sides.set(state, [...sides.get(state) ?? [], id])
  }
  if (sides.size < 2) return undefined
  const majority = [...sides.values()].find((side) => Quorum.isMajority(membership, side))
  const isClear = majority !== undefined
  const members = [...sides.values()].flatMap((side) => side === majority ? [] : side).sort()
  const what = isClear
    ? `the state of ${members.join(", ")} differs from that of ${majority.sort().join(", ")} after entry ${after}`
    : `the states of ${members.join(", ")} differ after entry ${after}, and no majority has the same one`
  return { members, isClear, what }
}
