/** Aggregates the writes of all nodes per second. */
import type { Nodes } from "./Cluster.ts"
import * as Latency from "./Latency.ts"
import { windowMillis } from "./Sample.ts"

export interface Second {
  readonly at: number
  readonly perSecond: number
  /** The median and maximum write latency; undefined if there were no writes. */
  readonly median: number | undefined
  readonly slowest: number | undefined
}

const second = 1000

const add = (left: Latency.Counts, right: Latency.Counts): Latency.Counts => {
  const sum = new Map(left)
  for (const [i, count] of right) sum.set(i, (sum.get(i) ?? 0) + count)
  return [...sum]
}

/** The accumulator for one second. */
class Sum {
  perSecond = 0
  counts: Latency.Counts = []
  slowest = 0
  /** The nodes that have a sample for this second, and the leaders that those samples name. */
  readonly counted = new Set<string>()
  readonly leaders = new Set<string>()

  /** Whether the write count is known. It needs the leader's samples, which are lost if the leader restarts. */
  get isKnown(): boolean {
    return this.counted.size > 0 && [...this.leaders].every((leader) => this.counted.has(leader))
  }

  result(at: number): Second {
    const median = Latency.median(this.counts)
    // A bucket's upper bound can exceed the slowest write in it.
    return median === undefined
      ? { at, perSecond: this.perSecond, median, slowest: undefined }
      : { at, perSecond: this.perSecond, median: Math.min(median, this.slowest), slowest: this.slowest }
  }
}

/**
 * Each node counts its writes in intervals of about one second, which are not aligned between nodes. For each second,
 * this function adds up the nodes' write rates at that instant.
 */
export const seconds = (nodes: Nodes, now: number): ReadonlyArray<Second> => {
  const start = Math.ceil((now - windowMillis) / second) * second
  const sums = Array.from({ length: windowMillis / second }, () => new Sum())
  for (const { id, samples } of nodes.values()) {
    for (const { at, leader, writes } of samples) {
      if (writes === null || at <= writes.since) continue
      const rate = Latency.total(writes.counts) * second / (at - writes.since)
      const first = Math.max(0, Math.ceil((writes.since - start) / second))
      const last = Math.min(sums.length, Math.ceil((at - start) / second)) - 1
      for (const sum of sums.slice(first, last + 1)) {
        sum.perSecond += rate
        sum.counted.add(id)
        if (leader !== null) sum.leaders.add(leader)
      }
      // A paused node reports one long interval, and its writes complete at the end. So assign the latencies to the
      // interval's last second.
      const end = sums[last]
      if (end === undefined) continue
      end.counts = add(end.counts, writes.counts)
      end.slowest = Math.max(end.slowest, writes.slowest)
    }
  }
  return sums.flatMap((sum, i) => sum.isKnown ? [sum.result(start + i * second)] : [])
}
