/**
 * Writes to storage in order, with group commit.
 *
 * While one batch is being fsynced, the next one accumulates, so no timer is needed. A write is never interrupted, and
 * never retried after a failure. On shutdown, the writer flushes all queued writes.
 */
import * as Effect from "effect/Effect"
import type { WriteId } from "../../engine/data/Durability.ts"
import type { Index } from "../../engine/data/LogPosition.ts"
import type { Storage, StorageError, StorageWrite } from "../../Storage.ts"
import type { EngineClock } from "../clocks/engineClock.ts"
import { SerialTasks } from "../primitives/serialTasks.ts"

export interface LogWriter {
  readonly push: (write: WriteId, change: StorageWrite) => void
  /** Writes everything that was pushed, immediately or after the batch in flight. */
  readonly start: () => void
  /** When the batch in flight started; undefined if there is none. */
  readonly busySince: () => number | undefined
  /** Starts no further write, even if the batch in flight finishes, because the storage is about to close. */
  readonly abandon: () => void
  readonly run: Effect.Effect<never, StorageError>
}

export interface Options {
  readonly storage: Storage["Service"]
  readonly clock: EngineClock
  /**
   * Whether a quorum will probably have the entries before this node's write finishes; see `WriteOptions` of `Storage`.
   */
  readonly inBackground: () => boolean
  /** Runs before a batch that replaces the log with a leader's snapshot. */
  readonly beforeInstall?: Effect.Effect<void>
  readonly onPersisted: (write: WriteId) => void
  /** Called once the write that makes a snapshot current is durable. */
  readonly onSnapshotStored?: (index: Index) => void
  /** Called with the duration of each batch, in milliseconds. */
  readonly onTimed: (millis: number) => void
}

const isInstall = ({ snapshot, truncateAfter }: StorageWrite): boolean =>
  snapshot !== undefined && truncateAfter !== undefined

export const make = (
  { beforeInstall, clock, inBackground, onPersisted, onSnapshotStored, onTimed, storage }: Options
): LogWriter => {
  let waiting: Array<StorageWrite> = []
  let newest: WriteId = 0
  // Stays set after a failure: the outcome of that write is unknown, so no other write may follow.
  let busySince: number | undefined
  let isAbandoned = false

  const writeAll = (): Effect.Effect<void, StorageError> | undefined => {
    if (waiting.length === 0 || busySince !== undefined || isAbandoned) return undefined
    const changes = waiting
    const write = newest
    waiting = []
    const startedAt = clock.now()
    busySince = startedAt
    const options = { inBackground: inBackground() }
    const written = beforeInstall !== undefined && changes.some(isInstall)
      ? Effect.andThen(beforeInstall, () => storage.write(changes, options))
      : storage.write.now?.(changes, options) ?? storage.write(changes, options)
    return Effect.mapEager(written, () => {
      busySince = undefined
      onTimed(clock.now() - startedAt)
      for (const { snapshot } of changes) if (snapshot !== undefined) onSnapshotStored?.(snapshot.index)
      onPersisted(write)
    })
  }
  const tasks = new SerialTasks({ next: writeAll, uninterruptible: true })

  return {
    push: (write, change) => {
      newest = write
      waiting.push(change)
    },
    start: () => {
      if (waiting.length > 0) tasks.start()
    },
    busySince: () => busySince,
    abandon: () => void (isAbandoned = true),
    run: Effect.onInterrupt(tasks.run, () =>
      Effect.catch(
        Effect.suspend(() => writeAll() ?? Effect.void),
        ({ message }) =>
          Effect.logWarning(`the last write before the node stopped has failed. Check this disk: ${message}`)
      ))
  }
}
