/**
 * Frees the dead buffers of a large snapshot with minor garbage collections.
 *
 * Streaming allocates many buffers but few objects, so V8 rarely runs a minor collection by itself. The buffers count
 * towards the heap's limit, however, and every 8 MB of them can start a major collection of the application's whole
 * heap.
 */
import * as v8 from "node:v8"
import { runInNewContext } from "node:vm"

/** A smaller snapshot causes no collections. */
const minOffset = 4 * 1024 * 1024

/** How far the memory of buffers may grow between two collections. */
const maxGrowth = 3 * 1024 * 1024

/** The other runtimes have another collector, or do not let a running process change V8's flags. */
const isNode = !["bun", "deno", "electron"].some((name) => name in process.versions)

/** Takes `gc` from a context of its own, so that the application's globals and V8's flags end up unchanged. */
const findCollector = (): unknown => {
  const find = (): unknown => runInNewContext("globalThis.gc")
  const exposed = find()
  if (exposed !== undefined) return exposed
  // V8 aborts the process if a frozen flag changes.
  if (process.execArgv.some((flag) => /^--?freeze.flags/.test(flag))) return null
  try {
    v8.setFlagsFromString("--expose-gc")
    const found = find()
    v8.setFlagsFromString("--no-expose-gc")
    return found ?? null
  } catch {
    return null
  }
}

/** Shared by all streams, as the heap is. `lowest` is the least memory of buffers since the last collection. */
const heap: { collector: unknown; lowest: number } = { collector: undefined, lowest: Number.POSITIVE_INFINITY }

/** Call this for each chunk of a snapshot, with the chunk's offset. */
export const collectIfDue = (offset: number): void => {
  if (offset < minOffset || !isNode) return
  const bytes = v8.getHeapStatistics().external_memory
  heap.lowest = Math.min(heap.lowest, bytes)
  if (bytes - heap.lowest < maxGrowth) return
  heap.lowest = bytes
  if (heap.collector === undefined) heap.collector = findCollector()
  if (typeof heap.collector === "function") heap.collector({ type: "minor" })
}
