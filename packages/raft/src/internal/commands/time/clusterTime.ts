/**
 * The cluster clock, which leases use. The leader attaches a timestamp to commands, so all nodes agree on the time.
 *
 * A new leader continues from the latest timestamp in the log. The clock excludes the period without a leader, because
 * no client could renew a lease then. The clock never runs faster than real time, so a lease never expires early. A
 * lease may expire late: by the time without a leader, plus a few milliseconds per change of leader.
 *
 * Only monotonic clocks are used, because setting a machine's wall clock must not expire a lease.
 */
import type * as Clock from "effect/Clock"
import { nowOf } from "../../../shared/Monotonic.ts"

/** Whether this node is the leader, and how long the cluster had no leader. */
export interface Leadership {
  /** The current term, if this node is the leader and can accept commands; otherwise undefined. */
  readonly term: number | undefined
  /** The time since the last contact with another leader, in milliseconds. */
  readonly silence: number
}

/** Rounds a time down. The margin covers the rounding error of a monotonic clock that a test has set to a date. */
export const wholeMillis = (time: number): number => Math.floor(time + 0.001)

export class ClusterTime {
  private readonly clock: Clock.Clock
  /** The latest timestamp in the log, and the local time at which this node applied its entry. */
  private last = 0
  private lastAt: number
  private term: number | undefined
  /** The offset that this node adds to its monotonic clock while it is the leader. */
  private offset = 0
  /** When this node last issued a timestamp as the leader. */
  private issuedAt = Number.NEGATIVE_INFINITY

  constructor(clock: Clock.Clock) {
    this.clock = clock
    this.lastAt = this.monotonic()
  }

  /** Called when the cluster time in the session table advances. */
  advance(time: number): void {
    this.last = time
    this.lastAt = this.monotonic()
  }

  /** The current cluster time in whole milliseconds; undefined unless this node is the leader. */
  now({ silence, term }: Leadership): number | undefined {
    if (term === undefined) return undefined
    const own = this.monotonic()
    if (term !== this.term) {
      this.term = term
      const atLastContact = this.last + Math.max(0, own - silence - this.lastAt)
      // If this node was the leader before, it can continue from the last timestamp that it issued. However, if another
      // leader has since logged a timestamp, this node continues from the logged timestamp.
      const atLastIssue = Math.min(this.issuedAt + this.offset, this.last + Math.max(0, this.issuedAt - this.lastAt))
      this.offset = Math.max(atLastContact, atLastIssue) - own
    }
    this.issuedAt = own
    return wholeMillis(own + this.offset)
  }

  /** How far the last result of `now` was ahead of the monotonic clock. */
  get lead(): number {
    return this.offset
  }

  private monotonic(): number {
    return nowOf(this.clock)
  }
}
