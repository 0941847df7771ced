/**
 * Backpressure on the state machine while a snapshot is being written too slowly.
 *
 * No snapshot starts while another is in flight. Under heavy load the log could grow without bound in the meantime, and
 * a restarted node would have to replay all of it. The state machine therefore pauses when two conditions hold: it has
 * applied `snapshotEntries` entries since the snapshot started, and those entries are larger than the snapshot data
 * written so far.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import type { Index } from "../../../engine/data/LogPosition.ts"

/** A snapshot in flight. */
interface Writing {
  readonly index: Index
  written: number
  /** How many bytes of entries the state machine has applied since `index`. */
  applied: number
}

export class SnapshotBackpressure {
  private readonly snapshotEntries: number
  private readonly onChunk: () => void
  /** Opened whenever more bytes have been written. */
  private readonly progress = Latch.makeUnsafe()
  private inFlight: Writing | undefined

  constructor(snapshotEntries: number, onChunk: () => void) {
    this.snapshotEntries = snapshotEntries
    this.onChunk = onChunk
  }

  /** Tracks the snapshot at `index` while `writing` runs. */
  during<A, E>(index: Index, writing: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      const current = { index, written: 0, applied: 0 }
      this.inFlight = current
      return Effect.ensuring(
        writing,
        Effect.sync(() => {
          if (this.inFlight === current) this.inFlight = undefined
          this.progress.openUnsafe()
        })
      )
    })
  }

  /** Counts the snapshot's bytes as they stream to the storage. */
  counting<E>(bytes: Stream.Stream<Uint8Array, E>): Stream.Stream<Uint8Array, E> {
    return Stream.tap(bytes, ({ length }) =>
      Effect.sync(() => {
        this.onChunk()
        if (this.inFlight !== undefined) this.inFlight.written += length
        this.progress.openUnsafe()
      }))
  }

  /**
   * Called before a batch of `bytes` is applied. Returns an effect to wait on, or undefined if the batch may proceed.
   */
  throttle(applied: Index, bytes: number): Effect.Effect<void> | undefined {
    const { inFlight } = this
    if (inFlight === undefined) return undefined
    if (applied - inFlight.index < this.snapshotEntries || inFlight.applied <= inFlight.written) {
      inFlight.applied += bytes
      return undefined
    }
    this.progress.closeUnsafe()
    return this.progress.await
  }
}
