/** Encodes a batch of writes as WAL records, and computes the resulting state. */
import type { State } from "effect-raft/engine"
import * as Recovery from "effect-raft/Recovery"
import type { StorageError, StorageWrite } from "effect-raft/Storage"
import type { Append } from "../disk/directIo.ts"
import { failed } from "../disk/file.ts"
import * as FileVersions from "../fileVersions.ts"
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
  /** The offset of the next record in the last segment. */
  end: number
  /** The size of the last segment, which contains only zeros after `end`. */
  reserved: number
  nextSequence: number
}

/**
 * An encoded batch. Its buffers hold the records, followed by any preallocation zeros. The zeros are skipped if the
 * disk is full.
 */
export interface WriteBatch extends Append {
  /** The size of each record in bytes. */
  readonly sizes: ReadonlyArray<number>
  readonly recovered: State.Recovered
  /** The segment format version that the batch requires. */
  readonly version: number
}

const checkedAfter = (recovered: State.Recovered, write: StorageWrite): State.Recovered => {
  const inconsistency = Recovery.misfit(recovered, write)
  if (inconsistency !== undefined) throw new Error(inconsistency)
  return Recovery.after(recovered, write)
}

/** Throws as `encode` would, before the caller changes any file. */
export const assertConsistent = (recovered: State.Recovered, writes: ReadonlyArray<StorageWrite>): void =>
  void writes.reduce(checkedAfter, recovered)

/** Encodes the writes. Throws if a write is inconsistent with the log, which is a bug. */
export const encode = (
  tail: Tail,
  { file, header }: Segment,
  writes: ReadonlyArray<StorageWrite>
): WriteBatch | StorageError => {
  const { nextSequence, options: { maxRecordBytes } } = tail
  const buffers: Array<Uint8Array> = []
  const sizes: Array<number> = []
  let { recovered } = tail
  let size = 0
  let version = SegmentHeader.versions.plain
  for (let position = 0; position < writes.length; position++) {
    const write = writes[position]
    if (write === undefined) continue
    recovered = checkedAfter(recovered, write)
    version = Math.max(version, SegmentHeader.versions.at(FileVersions.levelOf(recovered)))
    const record = WalRecord.encode(header.seed, nextSequence + position, position, write, Recovery.reachOf(recovered))
    if (record.size > maxRecordBytes) {
      const detail = `a record of ${record.size} bytes exceeds maxRecordBytes (${maxRecordBytes})`
      return failed("write", file.path, new Error(detail), tail.end + size)
    }
    buffers.push(...record.buffers)
    sizes.push(record.size)
    size += record.size
  }
  const padding = Preallocation.padding(tail, size)
  if (padding.length > 0) buffers.push(padding)
  return { buffers, size: size + padding.length, needed: size, sizes, recovered, version }
}

/** Updates the log's state after the batch has become durable. */
export const recordDurable = (
  tail: Tail,
  segment: Segment,
  writes: ReadonlyArray<StorageWrite>,
  batch: WriteBatch
): void => {
  // `reserved` is too high if the padding did not fit on the disk. That is harmless: later appends grow the file.
  tail.reserved = Math.max(tail.reserved, tail.end + batch.size)
  writes.forEach((write, position) => {
    const size = batch.sizes[position] ?? 0
    tail.index.apply(write, segment.sequence, tail.end, size)
    tail.end += size
  })
  tail.recovered = batch.recovered
  tail.nextSequence += writes.length
}
