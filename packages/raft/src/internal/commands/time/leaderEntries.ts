/**
 * Decides what a leader writes to the log besides commands: the time of the cluster, if the state waits for it, and the
 * abilities that all members have.
 */
import type { Marks } from "../entryFormat.ts"
import type { SessionTable } from "../sessions/sessionTable.ts"

interface Options {
  readonly ledger: SessionTable
  /** The abilities that all members have, this node included; see `StateMachine.abilities`. */
  readonly common: () => ReadonlyArray<string>
  readonly limits: { readonly electionTimeout: number; readonly heartbeatInterval: number }
}

const never = Number.POSITIVE_INFINITY

/** The shortest interval between two entries that the leader writes for the time alone, in milliseconds. */
const shortestTick = 10

/**
 * While a change of the state is due later, the leader writes the time at least this often, in milliseconds. If all
 * nodes restart, the clock of the cluster continues from the last one, so it loses no more than this.
 */
const longestTick = 60_000

export class LeaderEntries {
  private readonly options: Options
  /** When the state next changes by itself, on the clock of the cluster. */
  due = never
  /** When this node learned the last time in the log. */
  toldAt = Number.NEGATIVE_INFINITY
  /** When this node last added an entry for the time alone. */
  private tickedAt = Number.NEGATIVE_INFINITY
  /** When this node may again write to the log what all members can do. */
  private agreesAt = Number.NEGATIVE_INFINITY

  constructor(options: Options) {
    this.options = options
  }

  /** Whether `next` may have something to write. */
  get isAny(): boolean {
    const { common, ledger } = this.options
    return this.due < never || ledger.agreed.length > 0 || common().length > 0
  }

  /** Returns what the leader writes now. `time` is that of the cluster. */
  next(now: number, time: number | undefined): ReadonlyArray<Marks> {
    const wanted = now >= this.agreesAt ? this.disagreement() : undefined
    if (wanted !== undefined) {
      this.agreesAt = now + this.options.limits.electionTimeout
      return [{ agreed: wanted }]
    }
    if (time === undefined || now < this.tickAt(now, time)) return []
    this.tickedAt = now
    return [{ time }]
  }

  /** What all members can do, if the log says something else. */
  private disagreement(): ReadonlyArray<string> | undefined {
    const { agreed } = this.options.ledger
    const common = this.options.common()
    if (agreed.length + common.length === 0) return undefined
    // `common` has an ability with a minus before it once all members do without that ability.
    const wanted = [...new Set([...agreed, ...common])]
      .filter((ability) => !ability.startsWith("-") && !common.includes(`-${ability}`))
    return wanted.length !== agreed.length || !wanted.every((ability) => agreed.includes(ability)) ? wanted : undefined
  }

  /** Returns when a leader that is alone next looks whether it can write what it can do. Others have heartbeats. */
  loneDeadline(now: number): number {
    if (this.disagreement() === undefined) return never
    return Math.max(this.agreesAt, now + this.options.limits.heartbeatInterval)
  }

  /**
   * Returns when the leader next writes the time without a command: when a change of the state is due, and every
   * `longestTick` until then.
   */
  tickAt(now: number, time: number): number {
    if (this.due === never) return never
    const wanted = Math.min(now + this.due - time, this.toldAt + longestTick)
    // The leader writes a time only if it is later than the last one in the log.
    return Math.max(this.tickedAt + shortestTick, now + this.options.ledger.now + 1 - time, wanted)
  }
}
