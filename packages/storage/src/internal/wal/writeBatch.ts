/** A batch of writes as records, and the state after them. */
import type { State } from "effect-raft/engine"
import * as Recovery from "effect-raft/Recovery"
import type { StorageError, StorageWrite } from "effect-raft/Storage"
import type { Addition } from "../disk/directIo.ts"
import { failed } from "../disk/file.ts"
import type { LogIndex } from "./logIndex.ts"
import * as Preallocation from "./preallocation.ts"
import type { Segment } from "./segment.ts"
import * as SegmentHeader from "./segmentHeader.ts"
import * as WalRecord from "./walRecord.ts"

/** The end of a log, where batches are appended. */
export interface Tail {
  readonly options: { readonly maxRecordBytes: number; readonly segmentBytes: number }
  readonly index: LogIndex
  recovered: State.Recovered
  /** The position of the next record in the last file. */
  end: number
  /** The size of the last file. It contains zeros from `end` on. */
  reserved: number
  nextSequence: number
}

/** The pieces are the records, which must be written, and zeros behind them, which may be left out. */
export interface WriteBatch extends Addition {
  /** The size of each record in bytes. */
  readonly sizes: ReadonlyArray<number>
  readonly recovered: State.Recovered
  /** The version that the file needs. */
  readonly version: number
}

/** Whether the write contains a membership with a format. */
const hasFormat = ({ boundary, entries, snapshot }: StorageWrite, { log }: State.Recovered): boolean =>
  boundary?.membership.format !== undefined || snapshot?.membership.format !== undefined
  || (entries !== undefined
    && log.memberships.some(({ index, membership }) => index >= entries.first && membership.format !== undefined))

/** Encodes the writes. Throws if a write does not fit the log, which is a programming error. */
export const encode = (
  tail: Tail,
  { file, header }: Segment,
  writes: ReadonlyArray<StorageWrite>
): WriteBatch | StorageError => {
  const { nextSequence, options: { maxRecordBytes } } = tail
  const pieces: Array<Uint8Array> = []
  const sizes: Array<number> = []
  let { recovered } = tail
  let size = 0
  let version: number = SegmentHeader.versions.plain
  for (let place = 0; place < writes.length; place++) {
    const write = writes[place]
    if (write === undefined) continue
    const misfit = Recovery.misfit(recovered, write)
    if (misfit !== undefined) throw new Error(misfit)
    recovered = Recovery.after(recovered, write)
    if (hasFormat(write, recovered)) version = SegmentHeader.versions.withFormat
    const record = WalRecord.encode(header.seed, nextSequence + place, place, write, Recovery.reachOf(recovered))
    if (record.size > maxRecordBytes) {
      const detail = `a record of ${record.size} bytes, and maxRecordBytes is ${maxRecordBytes}`
      return failed("write", file.path, new Error(detail), tail.end + size)
    }
    pieces.push(...record.pieces)
    sizes.push(record.size)
    size += record.size
  }
  const ahead = Preallocation.ahead(tail, size)
  if (ahead.length > 0) pieces.push(ahead)
  return { pieces, size: size + ahead.length, needed: size, sizes, recovered, version }
}

/** Updates the log's state after the batch has become durable. */
export const recordDurable = (
  tail: Tail,
  segment: Segment,
  writes: ReadonlyArray<StorageWrite>,
  batch: WriteBatch
): void => {
  // If the disk had no room for all the zeros, the file grows earlier.
  tail.reserved = Math.max(tail.reserved, tail.end + batch.size)
  writes.forEach((write, place) => {
    const size = batch.sizes[place] ?? 0
    tail.index.apply(write, segment.sequence, tail.end, size)
    tail.end += size
  })
  tail.recovered = batch.recovered
  tail.nextSequence += writes.length
}
