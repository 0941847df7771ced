/**
 * The end of the log, in memory, for followers that keep up and for the state machine.
 *
 * It holds the newest entries, durable or not, in the pieces in which they came. Beyond `maxBytes` it drops the oldest
 * pieces that are on the disk. Pieces that are not on the disk yet must stay, because this node has no other copy. So
 * the bound can be exceeded. While `isFull` is true, the driver accepts no entries from other nodes.
 *
 * Pieces that no member is known to need are dropped earlier. Short-lived memory costs the garbage collector nearly
 * nothing, but to free 32 MiB of older memory it has to look at the whole heap.
 */
import type { Index } from "../../engine/data/LogPosition.ts"
import * as Sizes from "../../engine/data/Sizes.ts"
import * as Entries from "../../Entries.ts"

/** About how many bytes of memory a piece takes. */
const cost = (piece: Entries.Entries): number => piece.bytes.length + 8 * piece.ends.length + 256

/** This much stays even if no member is known to need it. If this node becomes the leader, members may ask for it. */
const leastBytes = 1024 * 1024

/** Replaces a dropped piece, so that its bytes can be freed. */
const dropped: Entries.Entries = { first: 0, runs: [], bytes: new Uint8Array(0), ends: [] }

export class LogCache {
  private readonly maxBytes: number
  private pieces: Array<Entries.Entries> = []
  /** Pieces before this place are dropped. The array is cut only now and then, because that copies it. */
  private head = 0
  private bytes = 0
  private durable: Index = 0
  private unwanted: Index = 0

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes
  }

  /** Whether more is waiting for the disk than the bound allows. */
  get isFull(): boolean {
    return this.bytes > this.maxBytes
  }

  /** The first entry in memory; infinity without any. All entries before it are on the disk. */
  get start(): Index {
    return this.pieces[this.head]?.first ?? Number.POSITIVE_INFINITY
  }

  /** Adds entries in the place of all that stood from their first index on. */
  append(entries: Entries.Entries): void {
    this.truncateFrom(entries.first)
    this.durable = Math.min(this.durable, entries.first - 1)
    this.pieces.push(entries)
    this.bytes += cost(entries)
    this.evict()
  }

  /**
   * Records that entries up to `durable` are on the disk, and that no member is known to need those up to `unwanted`.
   */
  release(durable: Index, unwanted: Index): void {
    this.durable = durable
    this.unwanted = Math.min(durable, unwanted)
    this.evict()
  }

  /**
   * Returns the entries `from` to `to`, or as many of the first ones as fit into `maxBytes`. Returns undefined if
   * `from` is no longer in memory, and has to be read from the disk.
   */
  read(from: Index, to: Index, maxBytes: number): Entries.Entries | undefined {
    const newest = Sizes.newest(this.pieces)
    // The usual case: a caller wants the newest piece, whole.
    if (newest?.first === from && Entries.last(newest) === to && newest.bytes.length <= maxBytes) return newest
    const place = this.find(from)
    const first = place < this.head ? undefined : this.pieces[place]
    if (first === undefined || Entries.last(first) < from) return undefined
    const found: [Entries.Entries, ...Array<Entries.Entries>] = [
      Entries.slice(first, from, Math.min(to, Entries.last(first)))
    ]
    let size = found[0].bytes.length
    for (let next = place + 1; next < this.pieces.length && size < maxBytes; next++) {
      const piece = this.pieces[next]
      if (piece === undefined || piece.first > to) break
      found.push(Entries.slice(piece, piece.first, Math.min(to, Entries.last(piece))))
      size += piece.bytes.length
    }
    return Entries.within(Entries.concat(found), maxBytes)
  }

  /** The place of the piece with the entry at `index`; below `head` if that piece was dropped. */
  private find(index: Index): number {
    let low = this.head
    let high = this.pieces.length - 1
    while (low <= high) {
      const middle = (low + high) >> 1
      const piece = this.pieces[middle]
      if (piece !== undefined && piece.first <= index) low = middle + 1
      else high = middle - 1
    }
    return high
  }

  private truncateFrom(index: Index): void {
    while (this.pieces.length > this.head) {
      const piece = Sizes.newest(this.pieces)
      if (piece === undefined || Entries.last(piece) < index) return
      this.pieces.pop()
      this.bytes -= cost(piece)
      if (piece.first >= index) continue
      const kept = Entries.slice(piece, piece.first, index - 1)
      this.pieces.push(kept)
      this.bytes += cost(kept)
    }
  }

  /** The last entry that may be dropped now. */
  private get droppable(): Index {
    if (this.isFull) return this.durable
    return this.bytes > leastBytes ? this.unwanted : 0
  }

  private evict(): void {
    for (let piece = this.pieces[this.head]; piece !== undefined; piece = this.pieces[this.head]) {
      if (Entries.last(piece) > this.droppable) break
      this.bytes -= cost(piece)
      this.pieces[this.head] = dropped
      this.head++
    }
    if (this.head > 1024 && this.head > this.pieces.length / 2) {
      this.pieces = this.pieces.slice(this.head)
      this.head = 0
    }
  }
}
