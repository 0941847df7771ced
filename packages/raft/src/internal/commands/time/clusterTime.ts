/**
 * The clock of the cluster, which leases use. The leader writes its time beside the commands, so all nodes agree on it.
 *
 * A new leader continues from the last time in the log. It leaves out the time in which it heard no leader, because no
 * client could renew a lease then. This clock never runs faster than real time, so a lease never ends early. A lease
 * may last longer: by the time without a leader, and by milliseconds for each change of leader.
 *
 * Nodes read their monotonic clocks alone. Setting the wall clock of a machine must not end a lease.
 */
import type * as Clock from "effect/Clock"
import { nowOf } from "../../../shared/Monotonic.ts"

/** Whether this node leads, and how long there was no leader before. */
export interface Leadership {
  /** The term in which this node leads, while it may take commands; undefined otherwise. */
  readonly term: number | undefined
  /** How long ago this node last heard another leader, in milliseconds. */
  readonly silence: number
}

export class ClusterTime {
  private readonly clock: Clock.Clock
  /** The last time in the log, and when this node applied it. */
  private last = 0
  private lastAt: number
  private term: number | undefined
  /** What this node adds to its own clock while it leads. */
  private ahead = 0
  /** When this node led and told the time last. */
  private toldAt = Number.NEGATIVE_INFINITY

  constructor(clock: Clock.Clock) {
    this.clock = clock
    this.lastAt = this.monotonic()
  }

  /** The ledger has a later time. */
  advance(time: number): void {
    this.last = time
    this.lastAt = this.monotonic()
  }

  /** The time now, in whole milliseconds; undefined unless this node leads. */
  now({ silence, term }: Leadership): number | undefined {
    if (term === undefined) return undefined
    const own = this.monotonic()
    if (term !== this.term) {
      this.term = term
      const heard = this.last + Math.max(0, own - silence - this.lastAt)
      // This node has led before. What another leader has written since then comes later.
      const told = Math.min(this.toldAt + this.ahead, this.last + Math.max(0, this.toldAt - this.lastAt))
      this.ahead = Math.max(heard, told) - own
    }
    this.toldAt = own
    return Math.floor(own + this.ahead)
  }

  private monotonic(): number {
    return nowOf(this.clock)
  }
}
