/**
 * Starts the nodes of a scenario, and waits until their layers are built.
 *
 * A layer may wait for other nodes, as `RaftNode.layerSimulated` waits for a quorum. The scenario cannot start those
 * nodes while it waits for that layer, so the start then stays *pending*: the call returns, and the node keeps
 * starting. The next operation that needs the node waits for it, and reports a failure.
 */
import * as Effect from "effect/Effect"
import type { SimulatedCluster } from "./simulatedCluster.ts"

/** The timeout for building a node's layer, in milliseconds. */
const startTimeout = 3_600_000

/** How long a start waits for the layer of a node that cannot reach a quorum, in milliseconds. */
const timeoutWithoutQuorum = 10_000

export class NodeStarts<Services> {
  private readonly cluster: SimulatedCluster<Services>
  private readonly areLinked: (one: string, other: string) => boolean
  /** The nodes whose start has returned before their layer was built, and whose outcome is not reported yet. */
  private readonly pending = new Set<string>()

  constructor(cluster: SimulatedCluster<Services>, areLinked: (one: string, other: string) => boolean) {
    this.cluster = cluster
    this.areLinked = areLinked
  }

  /** Starts a node. Waits for its layer, and for the pending starts that now have a quorum. */
  readonly start = Effect.fnUntraced({ self: this }, function*(id: string) {
    if (this.isPending(id) && !this.isAlive(id)) return yield* this.failed(id)
    yield* this.cluster.start(id)
    yield* this.built(id, "may stay pending")
    // If the node itself is pending, the others lack the same nodes.
    if (this.pending.size > 0 && !this.isPending(id)) yield* this.settle("may stay pending")
  })

  /** Whether the node is still starting, or has failed to, although its `start` has returned. */
  isPending(id: string): boolean {
    return this.pending.has(id) && !this.cluster.nodes.has(id)
  }

  /** Called before the scenario stops or kills a node, which is not a failure of its start. */
  abandon(id: string): void {
    if (this.isAlive(id)) this.pending.delete(id)
  }

  /** Reports the pending starts that have failed, and waits for those that have a quorum. */
  readonly settle = Effect.fnUntraced({ self: this }, function*(demand: Demand) {
    for (const id of this.cluster.ids) {
      if (!this.isPending(id) || (this.isAlive(id) && !this.hasQuorum(id))) continue
      // Another fiber may stop the node meanwhile, or receive its failure.
      const isWanted = () => this.pending.has(id)
      yield* this.built(id, demand, isWanted)
    }
  })

  /** Waits until the layer of a node is built. Dies if the layer fails, or is blocked. */
  readonly built = Effect.fnUntraced(
    { self: this },
    function*(id: string, demand: Demand, isWanted: () => boolean = () => true) {
      const isBuilt = Effect.gen({ self: this }, function*() {
        let hadQuorum = false
        for (let waited = 0; waited < startTimeout; waited += 1 + (waited >> 3)) {
          if (this.cluster.nodes.has(id)) return void this.pending.delete(id)
          hadQuorum ||= this.hasQuorum(id)
          if (demand === "may stay pending" && !hadQuorum && waited >= timeoutWithoutQuorum) break
          yield* Effect.sleep(1 + (waited >> 3))
        }
        const missing = this.unreachableFrom(id)
        // With a quorum, the layer may still need a missing node, for example to fetch its state.
        if (demand === "may stay pending" && missing.length > 0) return void this.pending.add(id)
        this.pending.delete(id)
        const hint = missing.length === 0 ? "" : `, and it cannot reach ${missing.join(", ")}`
        return yield* Effect.die(new Error(`${id} did not start within an hour: its layer is blocked${hint}`))
      })
      const failed = Effect.flatMap(this.cluster.ended(id), () => isWanted() ? this.failed(id) : Effect.void)
      yield* Effect.raceFirst(isBuilt, failed)
    }
  )

  /** Dies with the exit of the node's process. */
  private failed(id: string): Effect.Effect<never> {
    this.pending.delete(id)
    return Effect.flatMap(
      this.cluster.ended(id),
      (exit) => Effect.die(new Error(`${id} did not start: ${String(exit)}`))
    )
  }

  private isAlive(id: string): boolean {
    return this.cluster.host(id)?.process !== undefined
  }

  private unreachableFrom(id: string): ReadonlyArray<string> {
    const isRunning = (each: string) => this.isAlive(each) && this.cluster.host(each)?.isPaused !== true
    const isReachable = (other: string) => isRunning(id) && isRunning(other) && this.areLinked(id, other)
    return this.cluster.ids.filter((other) => other !== id && !isReachable(other))
  }

  private hasQuorum(id: string): boolean {
    return 2 * this.unreachableFrom(id).length < this.cluster.ids.length
  }
}

/** Whether a caller needs the node's services, or accepts a node that waits for nodes which it cannot reach. */
type Demand = "must finish" | "may stay pending"
