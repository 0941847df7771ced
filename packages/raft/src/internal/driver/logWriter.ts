/**
 * Writes to the disk in order. All writes that wait go to the storage together.
 *
 * While one batch is made durable, the next one gathers: group commit without a timer. A write is never interrupted,
 * and never tried again after a failure. When the node closes, all issued writes are still written.
 */
import * as Effect from "effect/Effect"
import type { WriteId } from "../../engine/data/Durability.ts"
import type { Storage, StorageError, StorageWrite } from "../../Storage.ts"
import * as Eager from "../primitives/eager.ts"
import { SerialTasks } from "../primitives/serialTasks.ts"
import type { EngineClock } from "./engineClock.ts"

export interface LogWriter {
  readonly push: (write: WriteId, change: StorageWrite) => void
  /** Writes what was pushed, at once or after the batch under way. */
  readonly start: () => void
  /** When the batch under way began; undefined without one. */
  readonly busySince: () => number | undefined
  readonly run: Effect.Effect<never, StorageError>
}

export interface Options {
  readonly storage: Storage["Service"]
  readonly clock: EngineClock
  /** Whether other nodes' disks are likely to decide before this one; see `WriteOptions` of `Storage`. */
  readonly inBackground: () => boolean
  readonly onPersisted: (write: WriteId) => void
  /** Told how long each batch took, in milliseconds. */
  readonly onTimed: (millis: number) => void
}

export const make = ({ clock, inBackground, onPersisted, onTimed, storage }: Options): LogWriter => {
  let waiting: Array<StorageWrite> = []
  let newest: WriteId = 0
  // Stays set after a failure: nothing is known of that write, so no other may follow.
  let busySince: number | undefined

  const writeAll = (): Effect.Effect<void, StorageError> | undefined => {
    if (waiting.length === 0 || busySince !== undefined) return undefined
    const changes = waiting
    const write = newest
    waiting = []
    const begun = clock.now()
    busySince = begun
    const { write: store } = storage
    return Eager.map((store.now ?? store)(changes, { inBackground: inBackground() }), () => {
      busySince = undefined
      onTimed(clock.now() - begun)
      onPersisted(write)
    })
  }
  const lane = new SerialTasks({ next: writeAll, uninterruptible: true })

  return {
    push: (write, change) => {
      newest = write
      waiting.push(change)
    },
    start: () => {
      if (waiting.length > 0) lane.start()
    },
    busySince: () => busySince,
    run: Effect.onInterrupt(lane.run, () => Effect.ignore(Effect.suspend(() => writeAll() ?? Effect.void)))
  }
}
