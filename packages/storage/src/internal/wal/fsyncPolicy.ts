/**
 * The fsync policy: chooses between blocking calls on the event loop and the thread pool.
 *
 * On a fast disk, a round trip to the pool adds about 50% to an fsync. Batches are therefore written and fsynced
 * with blocking calls as long as recent calls were fast. Otherwise batches go to the pool, so only the first slow call
 * blocks the loop. If no commit has to wait for a batch (a background batch), a blocking write copies the batch to the
 * page cache, and the pool then fsyncs it. A direct write (`DirectIo`) includes the fsync.
 */
import { nowOf } from "effect-raft/shared/Monotonic"
import type { StorageError } from "effect-raft/Storage"
import type { Clock } from "effect/Clock"
import * as Effect from "effect/Effect"
import type { Append } from "../disk/directIo.ts"
import { type File, writeAll, writeAllNow } from "../disk/file.ts"

export type SyncOn = "adaptive" | "event-loop" | "thread-pool"

export interface Options {
  readonly syncOn: SyncOn
  /** Whether to use direct I/O where it is supported. */
  readonly isDirect: boolean
}

/** The average latency in milliseconds below which the disk is considered fast. */
const fastMillis = 1
/** The weight of the latest sample in the average. One slow call changes little; a stall has a lasting effect. */
const weight = 1 / 8
/** An upper bound in milliseconds on scheduling delay. A pool call that takes longer indicates a slow disk. */
const stallMillis = 10
/** Larger batches always go to the pool, because copying them is slow. */
const maxBlockingBytes = 512 * 1024

/**
 * With direct I/O, a batch of up to this size may use a blocking write even if it is a background batch. Such a small
 * write costs no more than a round trip to the pool.
 */
const maxBlockingBackgroundBytes = 4096

/** An exponential moving average of the latency of one kind of call. */
class LatencyAverage {
  /** Starts above the threshold, so that the first calls go to the pool. */
  #milliseconds = 2 * fastMillis

  get isFast(): boolean {
    return this.#milliseconds < fastMillis
  }

  /** Records the duration of a blocking call. */
  record(milliseconds: number): void {
    this.#milliseconds += (milliseconds - this.#milliseconds) * weight
  }

  /**
   * Records the duration of a pool call. This is only an upper bound on disk latency, because the thread may have
   * waited for a core.
   */
  recordUpperBound(milliseconds: number): void {
    if (milliseconds < this.#milliseconds || milliseconds > stallMillis) this.record(milliseconds)
  }
}

export class FsyncPolicy {
  readonly #clock: Clock
  readonly #syncOn: SyncOn
  readonly #isDirect: boolean
  readonly #writes = new LatencyAverage()
  readonly #syncs = new LatencyAverage()

  constructor(clock: Clock, { isDirect, syncOn }: Options) {
    this.#clock = clock
    this.#isDirect = isDirect
    this.#syncOn = syncOn
  }

  /**
   * Writes the buffers at `position` and makes them durable. The write may complete synchronously, and the result is
   * then undefined. Otherwise the caller must run the returned effect.
   */
  append(
    file: File,
    batch: Append,
    position: number,
    inBackground = false
  ): Effect.Effect<void, StorageError> | undefined {
    const direct = this.#isDirect ? file.onEventLoop?.direct : undefined
    if (direct?.prepare(batch, position) !== true) return this.#append(file, batch, position, inBackground)
    const remaining = this.#sync(
      () => direct.writeNow(),
      direct.write,
      inBackground && batch.size > maxBlockingBackgroundBytes
    )
    return remaining && Effect.catchIf(
      remaining,
      () => !direct.isPossible,
      () => this.#append(file, batch, position, inBackground) ?? Effect.void
    )
  }

  /** Appends with buffered I/O. */
  #append(
    file: File,
    { needed, buffers, size }: Append,
    position: number,
    inBackground: boolean
  ): Effect.Effect<void, StorageError> | undefined {
    const blocking = size <= maxBlockingBytes && this.#mayBlock(this.#writes) ? file.onEventLoop : undefined
    if (blocking === undefined) {
      const writing = this.#inPool(this.#writes, writeAll(file, buffers, position, needed))
      return Effect.flatMap(writing, () => this.#inPool(this.#syncs, file.syncData))
    }
    const start = this.#now()
    const error = writeAllNow(file, blocking, buffers, position, needed)
    if (error !== undefined) return Effect.fail(error)
    this.#writes.record(this.#now() - start)
    return this.#sync(blocking.syncData, file.syncData, inBackground)
  }

  /**
   * Fsyncs with a blocking call if the disk is fast and the batch is on the critical path, and otherwise in the pool.
   */
  #sync(
    blocking: () => StorageError | undefined,
    inPool: Effect.Effect<void, StorageError>,
    inBackground: boolean
  ): Effect.Effect<void, StorageError> | undefined {
    const prefersPool = inBackground && this.#syncOn === "adaptive"
    if (prefersPool || !this.#mayBlock(this.#syncs)) return this.#inPool(this.#syncs, inPool)
    const start = this.#now()
    const error = blocking()
    if (error !== undefined) return Effect.fail(error)
    this.#syncs.record(this.#now() - start)
    return undefined
  }

  #mayBlock(latency: LatencyAverage): boolean {
    return this.#syncOn === "event-loop" || (this.#syncOn === "adaptive" && latency.isFast)
  }

  #inPool(latency: LatencyAverage, call: Effect.Effect<void, StorageError>): Effect.Effect<void, StorageError> {
    const start = this.#now()
    return Effect.map(call, () => latency.recordUpperBound(this.#now() - start))
  }

  /** The current time in milliseconds. */
  #now(): number {
    return nowOf(this.#clock)
  }
}
