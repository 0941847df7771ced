/**
 * Lets an operator download the current snapshot in chunks.
 *
 * A new snapshot would replace the one being exported, so new snapshots are deferred during an export. The same happens
 * while the leader sends a snapshot to a member. An export that stops requesting chunks times out.
 */
import * as Effect from "effect/Effect"
import type { Snapshot } from "../../engine/data/Log.ts"
import type { NodeId } from "../../engine/data/LogPosition.ts"
import type { State } from "../../engine/data/State.ts"
import { Unreachable } from "../../RaftError.ts"
import type { Storage } from "../../Storage.ts"

export interface ChunkRequest {
  readonly offset: number
  readonly length: number
  /**
   * A number from an operator, or the ID of a member that needs a repair. Older operators omit it, so their concurrent
   * exports count as one.
   */
  readonly exportId?: number | NodeId
}

/** A chunk of a snapshot. `bytes` is empty at the end of the snapshot. */
export interface ExportedChunk {
  readonly snapshot: Snapshot
  readonly bytes: Uint8Array
}

export interface Options {
  readonly storage: Pick<Storage["Service"], "readSnapshot">
  readonly clock: { readonly now: () => number }
  readonly current: { readonly state: Pick<State, "id" | "snapshot"> }
  /** The maximum size of one response, in bytes. */
  readonly maxBytes: number
  /** Called for each chunk. */
  readonly onChunk: () => void
}

/** The maximum chunk size, small enough that encoding a chunk does not block the node. */
const maxChunkBytes = 256 * 1024

/** How long a new snapshot waits for the export's next request, in milliseconds. */
const idleTimeout = 30_000

/** How often a deferred snapshot checks whether the export has finished, in milliseconds. */
const pollInterval = 250

/** The maximum number of tracked exports. A further export evicts the export that has been idle the longest. */
const maxExports = 64

export class SnapshotExport {
  readonly #options: Options
  readonly chunkLimit: number
  /** The time of each unfinished export's last request, oldest first. */
  readonly #lastRequestAt = new Map<ChunkRequest["exportId"], number>()
  #isSnapshotWaiting = false

  constructor(options: Options) {
    this.#options = options
    // Use at most half of a response, to leave space for the Base64 overhead and the snapshot's metadata.
    this.chunkLimit = Math.min(maxChunkBytes, Math.floor(options.maxBytes / 2))
  }

  read({ exportId, length, offset }: ChunkRequest): Effect.Effect<ExportedChunk, Unreachable> {
    return Effect.gen({ self: this }, function*() {
      const { current: { state: { snapshot } }, onChunk, storage } = this.#options
      const size = Math.max(0, Math.min(length, this.chunkLimit, snapshot.size - offset))
      const isLast = offset + size >= snapshot.size
      this.#track(exportId, offset === 0, isLast)
      onChunk()
      const bytes = size === 0 ? new Uint8Array(0) : yield* storage.readSnapshot(snapshot, offset, size)
      return { snapshot, bytes }
    }).pipe(Effect.catchTag("StorageError", ({ message, reason }) => {
      // A corrupt snapshot fails every export, and must be replaced soon.
      if (reason._tag === "Corrupt") this.#lastRequestAt.clear()
      else this.#lastRequestAt.delete(exportId)
      const advice = reason._tag === "Corrupt" ? ". Use another node, or send one write and try again" : ""
      const detail = `its snapshot cannot be read: ${message}${advice}`
      return Effect.fail(new Unreachable({ node: this.#options.current.state.id, reason: "Refused", detail }))
    }))
  }

  #track(exportId: ChunkRequest["exportId"], isFirst: boolean, isLast: boolean): void {
    const wasTracked = this.#lastRequestAt.delete(exportId)
    // Ignore an operator's export that started while a snapshot was waiting. Otherwise overlapping exports could defer
    // the snapshot forever.
    const isLate = typeof exportId === "number" && (isFirst ? this.#isSnapshotWaiting : !wasTracked)
    if (isLast || isLate) return
    this.#lastRequestAt.set(exportId, this.#options.clock.now())
    if (this.#lastRequestAt.size > maxExports) this.#lastRequestAt.delete(this.#lastRequestAt.keys().next().value)
  }

  /** Waits while an export is in progress. Undefined if there is none. */
  whileExporting(): Effect.Effect<void> | undefined {
    const isExporting = this.#options.clock.now() - Math.max(...this.#lastRequestAt.values()) < idleTimeout
    this.#isSnapshotWaiting = isExporting
    if (!isExporting) return undefined
    return Effect.sleep(pollInterval).pipe(
      Effect.onInterrupt(() => Effect.sync(() => this.#isSnapshotWaiting = false)),
      Effect.andThen(() => this.whileExporting() ?? Effect.void)
    )
  }
}
