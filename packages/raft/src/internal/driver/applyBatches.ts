/** Cuts committed entries into batches that the state machine can apply without stalling the event loop. */
import * as Effect from "effect/Effect"
import type { Index } from "../../engine/data/LogPosition.ts"
import * as Entries from "../../Entries.ts"
import type { Storage, StorageError } from "../../Storage.ts"
import type { LogCache } from "./logCache.ts"

/** The maximum bytes of entries applied in one batch, or read from disk in one call. */
const maxBatchBytes = 1024 * 1024

/** A batch that ends early lowers the batch size, but not below this many bytes. */
const minCutBytes = 4096

/** The applier yields to other fibers after this many milliseconds of work. */
export const maxWorkMillis = 5

/** The target duration of one batch, in milliseconds. */
const targetBatchMillis = maxWorkMillis / 2

export class ApplyBatches {
  private readonly storage: Pick<Storage["Service"], "read">
  private readonly tail: LogCache
  /** The current batch size in bytes. `adapt` changes it so that a batch takes about `targetBatchMillis`. */
  private batchBytes = 1
  /** Milliseconds spent on batches since the applier last yielded. */
  private workMillis = 0
  /** Entries read from disk that are not all applied yet. */
  private fromDisk: Entries.Entries | undefined
  /** The last batch, if it ended early. */
  private unfinished: Entries.Entries | undefined

  constructor(storage: Pick<Storage["Service"], "read">, tail: LogCache) {
    this.storage = storage
    this.tail = tail
  }

  /** The batch that follows `applied`, and ends at `to` or earlier. Undefined if it is not in memory. */
  next(applied: Index, to: Index): Entries.Entries | undefined {
    if (this.unfinished !== undefined) return this.batchOf(this.unfinished, applied, to)
    const entries = this.tail.read(applied + 1, to, this.batchBytes)
    if (entries !== undefined) this.clear()
    const { fromDisk } = this
    return fromDisk !== undefined && Entries.last(fromDisk) > applied ? this.batchOf(fromDisk, applied, to) : entries
  }

  /** Like `next`, but reads from disk. */
  read(applied: Index, to: Index): Effect.Effect<Entries.Entries, StorageError> {
    return Effect.map(this.storage.read(applied + 1, Math.min(to, this.tail.start - 1), maxBatchBytes), (read) => {
      this.fromDisk = read
      return this.batchOf(read, applied, to)
    })
  }

  private batchOf(read: Entries.Entries, applied: Index, to: Index): Entries.Entries {
    return Entries.within(Entries.slice(read, applied + 1, Math.min(to, Entries.last(read))), this.batchBytes)
  }

  /**
   * Records that a batch was applied up to `last`, and returns the size of that part. A batch ends early at each change
   * of the cluster time. Its rest is reused, because every new copy would stay in memory while a command is queued.
   */
  consume(batch: Entries.Entries, last: Index): number {
    const size = batch.ends[last - batch.first] ?? 0
    this.unfinished = last < Entries.last(batch) ? batch : undefined
    if (4 * size < batch.bytes.length && batch.bytes.length > minCutBytes) {
      this.batchBytes = Math.max(minCutBytes, batch.bytes.length / 2)
    }
    return size
  }

  /** Adapts the next batch size to the duration of the commands of this batch. */
  adapt(size: number, elapsed: number): void {
    if (elapsed <= targetBatchMillis) {
      const next = size * Math.min(2, targetBatchMillis / Math.max(elapsed, 1))
      this.batchBytes = Math.min(maxBatchBytes, Math.max(this.batchBytes, next))
    } else this.batchBytes = Math.floor(size * targetBatchMillis / elapsed)
  }

  /** Yields once the batches since the last yield have together exceeded `targetBatchMillis`. */
  pace(elapsed: number): Effect.Effect<void> {
    this.workMillis += elapsed
    if (this.workMillis <= targetBatchMillis) return Effect.void
    this.workMillis = 0
    return Effect.yieldNow
  }

  /** Drops the entries that are held for later batches. */
  clear(): void {
    this.fromDisk = this.unfinished = undefined
  }
}
