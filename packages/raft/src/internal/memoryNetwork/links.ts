/** Which nodes of a network in memory reach each other, in each direction. */
import type { NodeId } from "../../engine/data/LogPosition.ts"

/** One direction between two nodes, as a key. */
export const pair = (from: NodeId, to: NodeId): string => JSON.stringify([from, to])

/** The faults that a test has put between nodes. At first there are none. */
export class Links {
  readonly #isolated = new Set<NodeId>()
  readonly #cuts = new Set<string>()
  readonly #groups = new Map<NodeId, number>()

  isolate(node: NodeId): void {
    this.#isolated.add(node)
  }

  cut(from: NodeId, to: NodeId): void {
    this.#cuts.add(pair(from, to))
  }

  /** Replaces earlier groups. Nodes that are in no group form one more. */
  partition(groups: ReadonlyArray<ReadonlyArray<NodeId>>): void {
    this.#groups.clear()
    for (const [place, group] of groups.entries()) for (const node of group) this.#groups.set(node, place)
  }

  heal(): void {
    this.#groups.clear()
    this.#isolated.clear()
    this.#cuts.clear()
  }

  /** Whether messages of `from` reach `to`. */
  passes(from: NodeId, to: NodeId): boolean {
    if (this.#isolated.has(from) || this.#isolated.has(to)) return false
    return this.#groups.get(from) === this.#groups.get(to) && !this.#cuts.has(pair(from, to))
  }
}
