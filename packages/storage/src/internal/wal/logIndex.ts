/**
 * The position of each entry of the log on the disk: one row for each record with entries, in columns of numbers.
 *
 * If a later record truncates the entries of an earlier one, the row stays, and its entries end where the next row
 * begins. So rows are only removed at the end (truncation) or at the beginning (new boundary). A row takes 36 bytes.
 */
import type { LogPosition } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import type { StorageWrite } from "effect-raft/Storage"

type Index = LogPosition.Index

/** A record, and those of its entries that belong to the log. */
export interface Row {
  /** The sequence of the file. */
  readonly segment: number
  readonly offset: number
  readonly size: number
  readonly first: Index
  readonly last: Index
}

/** The initial number of rows. It doubles when they are full. Many logs never have any. */
const firstRows = 8
const noNumbers = new Float64Array(0)

export class LogIndex {
  #firsts = noNumbers
  #offsets = noNumbers
  /** The sequence of a file may exceed 32 bits. */
  #segments = noNumbers
  #sizes = new Uint32Array(0)
  /** The size of the record's entries in bytes. 0 after a truncation, because it is unknown then. */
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
    let gone = 0
    while (gone < this.#count && this.#lastAt(gone) <= index) gone++
    if (gone === 0) return
    for (const column of [this.#firsts, this.#offsets, this.#segments, this.#sizes, this.#payloads]) {
      column.copyWithin(0, gone, this.#count)
    }
    this.#count -= gone
  }

  /**
   * Returns the records with the entries from `from` to `to`, or as many of the first ones as are needed for
   * `maxBytes`. The result is a copy.
   */
  between(from: Index, to: Index, maxBytes: number): ReadonlyArray<Row> {
    const rows: Array<Row> = []
    const start = this.#rowOf(from)
    // The first record may contain entries before `from`, so its size does not count.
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

  /** The sequence of the oldest file with entries of the log. */
  get oldestSegment(): number | undefined {
    return this.#count === 0 ? undefined : this.#segments[0]
  }

  /** The first entry with a row. Infinity if there is none. */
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
      const wider = new Float64Array(Math.max(firstRows, column.length * 2))
      wider.set(column)
      return wider
    }
    this.#firsts = grown(this.#firsts)
    this.#offsets = grown(this.#offsets)
    this.#payloads = grown(this.#payloads)
    this.#segments = grown(this.#segments)
    const sizes = new Uint32Array(Math.max(firstRows, this.#sizes.length * 2))
    sizes.set(this.#sizes)
    this.#sizes = sizes
  }
}
