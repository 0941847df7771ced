/**
 * The heap limit for retrying a batch of log entries that has exhausted the writer's heap.
 *
 * The heap that a write needs can depend on its number of rows (see `retainingFunctions`), and a table can grow between
 * the trial and the apply. The process with the larger heap exits after that batch. If it kept running, later trials
 * would admit ever larger writes.
 */
import { getHeapStatistics } from "node:v8"
import { defaultLimit } from "../sqlite/database/replyBudget.ts"
import { memoryLimit } from "../sqlite/integrity/memoryLimit.ts"

export interface LargeHeap {
  /** The ID of the `apply` call, after which the process exits. If undefined, the process keeps running. */
  readonly call: number | undefined
  readonly megabytes: number
  /** The reply budget. It stays at the node's normal limit, because the replies must fit in the node's heap. */
  readonly maxReplyBytes: number
}

/** The large heap is `maxGrowth` times the node's heap limit, but at most `maxMemoryShare` of the available memory. */
const maxGrowth = 8
const maxMemoryShare = 0.5

/** The result is never below the node's own limit. */
export const largeHeapFor = (call?: number): LargeHeap => {
  const normal = getHeapStatistics().heap_size_limit
  const bytes = Math.max(normal, Math.min(normal * maxGrowth, memoryLimit() * maxMemoryShare))
  return { call, megabytes: Math.floor(bytes / 2 ** 20), maxReplyBytes: defaultLimit }
}
