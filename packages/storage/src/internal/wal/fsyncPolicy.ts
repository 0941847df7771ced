/**
 * Decides how a batch is made durable: by blocking calls on the event loop, or in the thread pool.
 *
 * Handing a call to the pool and waiting for its answer takes half as long as a sync of a fast disk. So batches are
 * written and synced by blocking calls while the disk is fast, and in the pool while it is slow. Recent calls tell
 * which: only the first slow one blocks the loop. If hardly anyone waits for a batch, the pool syncs it. It is still
 * written by a blocking call, because that only copies it to the page cache. A direct write (`DirectWriting`) includes
 * the sync.
 */
import { nowOf } from "effect-raft/shared/Monotonic"
import type { StorageError } from "effect-raft/Storage"
import type { Clock } from "effect/Clock"
import * as Effect from "effect/Effect"
import type { Addition } from "../disk/directIo.ts"
import { type File, writeAll, writeAllNow } from "../disk/file.ts"

export type SyncOn = "adaptive" | "event-loop" | "thread-pool"

export interface Options {
  readonly syncOn: SyncOn
  /** Whether to use direct writes where they are possible. */
  readonly isDirect: boolean
}

/** The disk is fast while calls take less than this on average, in milliseconds. */
const quick = 1
/** The weight of the newest call in the average. One late call changes little, one stall has an effect for a while. */
const weight = 1 / 8
/**
 * Waiting for a thread and for the event loop never takes this long, in milliseconds. A longer call was slow itself.
 */
const stall = 10
/** Larger batches always go to the pool, because copying them takes long. */
const largest = 512 * 1024

/** Batches in the background up to this size use blocking calls too, because the pool would take as long. */
const largestAside = 4096

/** The average duration of calls of one kind. */
class Usual {
  /** In milliseconds. The initial value is slow, so that the first calls go to the pool. */
  #milliseconds = 2 * quick

  get isQuick(): boolean {
    return this.#milliseconds < quick
  }

  /** Records the duration of a blocking call. */
  note(milliseconds: number): void {
    this.#milliseconds += (milliseconds - this.#milliseconds) * weight
  }

  /**
   * Records the duration of a call in the pool. The call itself may have been much shorter, because threads may have
   * waited for a core.
   */
  noteAtMost(milliseconds: number): void {
    if (milliseconds < this.#milliseconds || milliseconds > stall) this.note(milliseconds)
  }
}

export class FsyncPolicy {
  readonly #clock: Clock
  readonly #syncOn: SyncOn
  readonly #isDirect: boolean
  readonly #writes = new Usual()
  readonly #syncs = new Usual()

  constructor(clock: Clock, { isDirect, syncOn }: Options) {
    this.#clock = clock
    this.#isDirect = isDirect
    this.#syncOn = syncOn
  }

  /**
   * Writes the pieces at `position` and makes them durable. It begins at once and returns the rest of the work, which
   * the caller must run. Undefined means that they are durable.
   */
  append(
    file: File,
    addition: Addition,
    position: number,
    inBackground = false
  ): Effect.Effect<void, StorageError> | undefined {
    const direct = this.#isDirect ? file.onEventLoop?.direct : undefined
    if (direct?.prepare(addition, position) !== true) return this.#append(file, addition, position, inBackground)
    const left = this.#sync(() => direct.writeNow(), direct.write, inBackground && addition.size > largestAside)
    return left && Effect.catchIf(
      left,
      () => !direct.isPossible,
      () => this.#append(file, addition, position, inBackground) ?? Effect.void
    )
  }

  /** Appends without direct writes. */
  #append(
    file: File,
    { needed, pieces, size }: Addition,
    position: number,
    inBackground: boolean
  ): Effect.Effect<void, StorageError> | undefined {
    const inPlace = size <= largest && this.#mayBlock(this.#writes) ? file.onEventLoop : undefined
    if (inPlace === undefined) {
      const writing = this.#byPool(this.#writes, writeAll(file, pieces, position, needed))
      return Effect.flatMap(writing, () => this.#byPool(this.#syncs, file.syncData))
    }
    const start = this.#now()
    const unwritten = writeAllNow(file, inPlace, pieces, position, needed)
    if (unwritten !== undefined) return Effect.fail(unwritten)
    this.#writes.note(this.#now() - start)
    return this.#sync(inPlace.syncData, file.syncData, inBackground)
  }

  /** Runs a sync: blocking if the disk is fast and someone waits for it, and otherwise in the pool. */
  #sync(
    inPlace: () => StorageError | undefined,
    byPool: Effect.Effect<void, StorageError>,
    inBackground: boolean
  ): Effect.Effect<void, StorageError> | undefined {
    const goesOn = inBackground && this.#syncOn === "adaptive"
    if (goesOn || !this.#mayBlock(this.#syncs)) return this.#byPool(this.#syncs, byPool)
    const start = this.#now()
    const error = inPlace()
    if (error !== undefined) return Effect.fail(error)
    this.#syncs.note(this.#now() - start)
    return undefined
  }

  #mayBlock(usual: Usual): boolean {
    return this.#syncOn === "event-loop" || (this.#syncOn === "adaptive" && usual.isQuick)
  }

  #byPool(usual: Usual, call: Effect.Effect<void, StorageError>): Effect.Effect<void, StorageError> {
    const start = this.#now()
    return Effect.map(call, () => usual.noteAtMost(this.#now() - start))
  }

  /** In milliseconds. */
  #now(): number {
    return nowOf(this.#clock)
  }
}
