/**
 * The in-memory index from log entries to WAL records: typed arrays with one 36-byte row per record that has entries.
 *
 * A row's entries end where the next row's entries start. For example, if a record holds entries 1 to 5 and the next
 * record replaces 4 and 5, the first row covers only 1 to 3. Rows are therefore removed only from the end (truncation)
 * or the start (compaction).
 */
import type { LogPosition } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import type { StorageWrite } from "effect-raft/Storage"

type Index = LogPosition.Index

/** The location of a record, and the range of its entries that are still in the log. */
export interface Row {
  /** The segment's sequence number. */
  readonly segment: number
  readonly offset: number
  readonly size: number
  readonly first: Index
  readonly last: Index
}

/** The initial row capacity, which doubles when full. The arrays are allocated lazily, because many logs stay empty. */
const initialCapacity = 8
const noNumbers = new Float64Array(0)

export class LogIndex {
  #firsts = noNumbers
  #offsets = noNumbers
  /** The segment of each record. Stored as floats, because sequence numbers may exceed 32 bits. */
  #segments = noNumbers
  #sizes = new Uint32Array(0)
  /** The payload size of each record in bytes. 0 means unknown, for a partly truncated record. */
  #payloads = noNumbers
  #count = 0
  #last: Index = 0

  /** Updates the index for a write whose record has `size` bytes at `offset`. */
  apply({ boundary, entries, truncateAfter }: StorageWrite, segment: number, offset: number, size: number): void {
    if (truncateAfter !== undefined) this.truncateAfter(truncateAfter)
    if (entries !== undefined && entries.ends.length > 0) {
      this.add({ segment, offset, size, first: entries.first, last: Entries.last(entries) }, entries.bytes.length)
    }
    if (boundary !== undefined) this.dropThrough(boundary.index)
  }

  /** Adds a record whose entries follow the existing ones. */
  add(row: Row, payload: number): void {
    if (this.#count === this.#firsts.length) this.#grow()
    this.#firsts[this.#count] = row.first
    this.#offsets[this.#count] = row.offset
    this.#segments[this.#count] = row.segment
    this.#sizes[this.#count] = row.size
    this.#payloads[this.#count] = payload
    this.#count++
    this.#last = row.last
  }

  /** Removes all entries after `index`. */
  truncateAfter(index: Index): void {
    if (index >= this.#last) return
    while (this.#count > 0 && this.#firstAt(this.#count - 1) > index) this.#count--
    if (this.#count > 0) this.#payloads[this.#count - 1] = 0
    this.#last = index
  }

  /** Removes the records whose entries are all at or before `index`. */
  dropThrough(index: Index): void {
    let dropped = 0
    while (dropped < this.#count && this.#lastAt(dropped) <= index) dropped++
    if (dropped === 0) return
    for (const column of [this.#firsts, this.#offsets, this.#segments, this.#sizes, this.#payloads]) {
      column.copyWithin(0, dropped, this.#count)
    }
    this.#count -= dropped
  }

  /** Returns copies of the rows for entries `from` to `to`, stopping once they cover `maxBytes`. */
  between(from: Index, to: Index, maxBytes: number): ReadonlyArray<Row> {
    const rows: Array<Row> = []
    const start = this.#rowOf(from)
    // The first record may contain entries before `from`, so its size is not counted.
    for (let at = start, bytes = 0; at < this.#count && this.#firstAt(at) <= to && bytes <= maxBytes; at++) {
      rows.push({
        segment: this.#segments[at] ?? 0,
        offset: this.#offsets[at] ?? 0,
        size: this.#sizes[at] ?? 0,
        first: this.#firstAt(at),
        last: this.#lastAt(at)
      })
      if (at > start) bytes += this.#payloads[at] ?? 0
    }
    return rows
  }

  /** The sequence number of the oldest segment that still has log entries. */
  get oldestSegment(): number | undefined {
    return this.#count === 0 ? undefined : this.#segments[0]
  }

  /** The first indexed entry. Infinity if there is none. */
  get first(): Index {
    return this.#count === 0 ? Number.POSITIVE_INFINITY : this.#firstAt(0)
  }

  #firstAt(at: number): Index {
    return this.#firsts[at] ?? 0
  }

  #lastAt(at: number): Index {
    return at + 1 < this.#count ? this.#firstAt(at + 1) - 1 : this.#last
  }

  #rowOf(index: Index): number {
    let low = 0
    let high = this.#count
    while (high - low > 1) {
      const middle = (low + high) >> 1
      if (this.#firstAt(middle) <= index) low = middle
      else high = middle
    }
    return low
  }

  #grow(): void {
    const grown = (column: Float64Array): Float64Array<ArrayBuffer> => {
      const wider = new Float64Array(Math.max(initialCapacity, column.length * 2))
      wider.set(column)
      return wider
    }
    this.#firsts = grown(this.#firsts)
    this.#offsets = grown(this.#offsets)
    this.#payloads = grown(this.#payloads)
    this.#segments = grown(this.#segments)
    const sizes = new Uint32Array(Math.max(initialCapacity, this.#sizes.length * 2))
    sizes.set(this.#sizes)
    this.#sizes = sizes
  }
}
