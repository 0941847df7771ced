/**
 * An in-memory cache of the log's tail, for caught-up followers and for the state machine.
 *
 * It holds the newest entries, durable or not, in the batches in which they arrived. Above `maxBytes` it evicts the
 * oldest durable batches. Batches that are not yet durable must stay, because this node has no other copy, so the bound
 * can be exceeded. While `isFull` is true, the driver accepts no entries from other nodes.
 *
 * Even below `maxBytes`, the cache evicts durable batches that no member is known to need. This keeps garbage
 * collection cheap: short-lived buffers cost almost nothing, but every 32 MiB of long-lived buffers causes a scan of
 * the whole heap.
 */
import type { Index } from "../../engine/data/LogPosition.ts"
import * as Sizes from "../../engine/data/Sizes.ts"
import * as Entries from "../../Entries.ts"

/** The approximate memory footprint of a batch, in bytes. */
const cost = (batch: Entries.Entries): number => batch.bytes.length + 8 * batch.ends.length + 256

/** The bytes retained even if no member is known to need them, in case this node becomes the leader. */
const minBytes = 1024 * 1024

/** Replaces an evicted batch, so that its bytes can be freed. */
const dropped: Entries.Entries = { first: 0, runs: [], bytes: new Uint8Array(0), ends: [] }

export class LogCache {
  private readonly maxBytes: number
  private batches: Array<Entries.Entries> = []
  /** Batches before this array index are evicted. The array is trimmed only occasionally, because that copies it. */
  private head = 0
  private bytes = 0
  private durable: Index = 0
  private unwanted: Index = 0

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes
  }

  /** Whether the entries that are not yet durable exceed `maxBytes`. */
  get isFull(): boolean {
    return this.bytes > this.maxBytes
  }

  /** The first cached index; infinity if the cache is empty. All earlier entries are on disk. */
  get start(): Index {
    return this.batches[this.head]?.first ?? Number.POSITIVE_INFINITY
  }

  /** Appends entries, replacing any cached entries from their first index on. */
  append(entries: Entries.Entries): void {
    this.truncateFrom(entries.first)
    this.durable = Math.min(this.durable, entries.first - 1)
    this.batches.push(entries)
    this.bytes += cost(entries)
    this.evict()
  }

  /** Records that entries up to `durable` are on disk, and that no member is known to need those up to `unwanted`. */
  release(durable: Index, unwanted: Index): void {
    this.durable = durable
    this.unwanted = Math.min(durable, unwanted)
    this.evict()
  }

  /**
   * Returns the entries `from` to `to`, or the longest prefix that fits into `maxBytes`. Returns undefined if `from` is
   * no longer cached and must be read from disk.
   */
  read(from: Index, to: Index, maxBytes: number): Entries.Entries | undefined {
    const newest = Sizes.newest(this.batches)
    // Common case: the caller requests exactly the newest batch.
    if (newest?.first === from && Entries.last(newest) === to && newest.bytes.length <= maxBytes) return newest
    const i = this.find(from)
    const first = i < this.head ? undefined : this.batches[i]
    if (first === undefined || Entries.last(first) < from) return undefined
    const found: [Entries.Entries, ...Array<Entries.Entries>] = [
      Entries.slice(first, from, Math.min(to, Entries.last(first)))
    ]
    let size = found[0].bytes.length
    for (let next = i + 1; next < this.batches.length && size < maxBytes; next++) {
      const batch = this.batches[next]
      if (batch === undefined || batch.first > to) break
      found.push(Entries.within(Entries.slice(batch, batch.first, Math.min(to, Entries.last(batch))), maxBytes - size))
      size += batch.bytes.length
    }
    return Entries.within(Entries.concat(found), maxBytes)
  }

  /** The array index of the batch that contains entry `index`; less than `head` if that batch was evicted. */
  private find(index: Index): number {
    let low = this.head
    let high = this.batches.length - 1
    while (low <= high) {
      const middle = (low + high) >> 1
      const batch = this.batches[middle]
      if (batch !== undefined && batch.first <= index) low = middle + 1
      else high = middle - 1
    }
    return high
  }

  private truncateFrom(index: Index): void {
    while (this.batches.length > this.head) {
      const batch = Sizes.newest(this.batches)
      if (batch === undefined || Entries.last(batch) < index) return
      this.batches.pop()
      this.bytes -= cost(batch)
      if (batch.first >= index) continue
      const kept = Entries.slice(batch, batch.first, index - 1)
      this.batches.push(kept)
      this.bytes += cost(kept)
    }
  }

  /** The last entry that may be evicted now. */
  private get droppable(): Index {
    if (this.isFull) return this.durable
    return this.bytes > minBytes ? this.unwanted : 0
  }

  private evict(): void {
    for (let batch = this.batches[this.head]; batch !== undefined; batch = this.batches[this.head]) {
      if (Entries.last(batch) > this.droppable) break
      this.bytes -= cost(batch)
      this.batches[this.head] = dropped
      this.head++
    }
    if (this.head > 1024 && this.head > this.batches.length / 2) {
      this.batches = this.batches.slice(this.head)
      this.head = 0
    }
  }
}
