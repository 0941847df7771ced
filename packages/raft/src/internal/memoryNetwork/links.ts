/** Directed reachability between the nodes of an in-memory network. */
import type { NodeId } from "../../engine/data/LogPosition.ts"

/** The map key of a directed link. */
export const pair = (from: NodeId, to: NodeId): string => JSON.stringify([from, to])

/** The partitions, isolated nodes and cut links that a test has injected. Initially there are none. */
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

  /** Replaces any previous partition. Unlisted nodes form one more group. */
  partition(groups: ReadonlyArray<ReadonlyArray<NodeId>>): void {
    this.#groups.clear()
    for (const [index, group] of groups.entries()) for (const node of group) this.#groups.set(node, index)
  }

  heal(): void {
    this.#groups.clear()
    this.#isolated.clear()
    this.#cuts.clear()
  }

  /** Whether messages from `from` reach `to`. */
  passes(from: NodeId, to: NodeId): boolean {
    if (this.#isolated.has(from) || this.#isolated.has(to)) return false
    return this.#groups.get(from) === this.#groups.get(to) && !this.#cuts.has(pair(from, to))
  }
}
