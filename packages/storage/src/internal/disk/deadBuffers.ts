/**
 * Frees the dead buffers of a large snapshot with minor garbage collections.
 *
 * Streaming allocates many buffers but few objects, so V8 rarely runs a minor collection by itself. The buffers count
 * towards the heap's limit, however, and every 8 MB of them can start a major collection of the application's whole
 * heap.
 */
import * as v8 from "node:v8"
import * as GarbageCollector from "../../shared/GarbageCollector.ts"

/** A smaller snapshot causes no collections. */
const minOffset = 4 * 1024 * 1024

/** How far the memory of buffers may grow between two collections. */
const maxGrowth = 3 * 1024 * 1024

/** Shared by all streams, as the heap is. `lowest` is the least memory of buffers since the last collection. */
const heap = { lowest: Number.POSITIVE_INFINITY }

/** Call this for each chunk of a snapshot, with the chunk's offset. */
export const collectIfDue = (offset: number): void => {
  if (offset < minOffset || !GarbageCollector.isAvailable) return
  const bytes = v8.getHeapStatistics().external_memory
  heap.lowest = Math.min(heap.lowest, bytes)
  if (bytes - heap.lowest < maxGrowth) return
  heap.lowest = bytes
  GarbageCollector.collect("minor")
}
