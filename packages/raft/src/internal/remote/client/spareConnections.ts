/** Closes the connections that a client has left behind, so that it normally holds only one. */
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import type { Deadlines } from "../../primitives/deadlines.ts"

/** A spare connection is closed after one to two of these intervals without a request, in milliseconds. */
export const spareInterval = 5000

export interface Options {
  readonly deadlines: Deadlines
  readonly isAwaited: (node: NodeId) => boolean
  readonly disconnect: (node: NodeId) => void
}

export class SpareConnections {
  readonly #options: Options
  /** The nodes that may be connected, and whether each was used in this interval. */
  readonly #nodes = new Map<NodeId, boolean>()
  /** The node that has responded last. Its connection stays open. */
  #current: NodeId | undefined
  #isScheduled = false

  constructor(options: Options) {
    this.#options = options
  }

  /** Records a new connection or a request. */
  used(node: NodeId): void {
    this.#nodes.set(node, true)
    this.#schedule()
  }

  responded(node: NodeId): void {
    this.#current = node
    this.used(node)
  }

  #schedule(): void {
    if (this.#isScheduled || this.#nodes.size < 2) return
    this.#isScheduled = true
    this.#options.deadlines.after(spareInterval, this.#sweep)
  }

  readonly #sweep = (): void => {
    for (const [node, wasUsed] of this.#nodes) {
      this.#nodes.set(node, false)
      if (wasUsed || node === this.#current || this.#options.isAwaited(node)) continue
      this.#nodes.delete(node)
      this.#options.disconnect(node)
    }
    this.#isScheduled = false
    this.#schedule()
  }
}
