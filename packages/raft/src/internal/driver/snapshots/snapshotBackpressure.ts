/**
 * Lets the state machine wait for a snapshot that is written too slowly.
 *
 * While one snapshot is being written, no other one begins. Under a fast load the log could grow without a bound
 * meanwhile, and a node that is started then would have to apply all of it. So the state machine waits at the entry
 * after which the next snapshot would be due: `snapshotEntries` later, or when the log since then is as large as what
 * is written, whichever comes last.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import type { Index } from "../../../engine/data/LogPosition.ts"

/** A snapshot that is being written. */
interface Writing {
  readonly index: Index
  written: number
  /** How many bytes of entries the state machine has applied since `index`. */
  applied: number
}

export class SnapshotBackpressure {
  private readonly snapshotEntries: number
  private readonly onPiece: () => void
  /** Open whenever more was written. */
  private readonly progress = Latch.makeUnsafe()
  private underWay: Writing | undefined

  constructor(snapshotEntries: number, onPiece: () => void) {
    this.snapshotEntries = snapshotEntries
    this.onPiece = onPiece
  }

  /** Observes the writing of the snapshot at `index`. */
  during<A, E>(index: Index, writing: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.suspend(() => {
      const current = { index, written: 0, applied: 0 }
      this.underWay = current
      return Effect.ensuring(
        writing,
        Effect.sync(() => {
          if (this.underWay === current) this.underWay = undefined
          this.progress.openUnsafe()
        })
      )
    })
  }

  /** Counts the pieces of the snapshot on their way to the storage. */
  counting<E>(bytes: Stream.Stream<Uint8Array, E>): Stream.Stream<Uint8Array, E> {
    return Stream.tap(bytes, ({ length }) =>
      Effect.sync(() => {
        this.onPiece()
        if (this.underWay !== undefined) this.underWay.written += length
        this.progress.openUnsafe()
      }))
  }

  /** Waits for more of the snapshot. Undefined if `bytes` of entries may be applied after `applied` now. */
  keep(applied: Index, bytes: number): Effect.Effect<void> | undefined {
    const { underWay } = this
    if (underWay === undefined) return undefined
    if (applied - underWay.index < this.snapshotEntries || underWay.applied <= underWay.written) {
      underWay.applied += bytes
      return undefined
    }
    this.progress.closeUnsafe()
    return this.progress.await
  }
}
