/**
 * Lets an operator copy the current snapshot, piece by piece.
 *
 * A new snapshot would replace the one that is being copied. So a snapshot that is due meanwhile waits, as it does
 * while the leader sends one to a member. An operator who asks for no more pieces is soon forgotten.
 */
import * as Effect from "effect/Effect"
import type { Snapshot } from "../../../engine/data/Log.ts"
import type { State } from "../../../engine/data/State.ts"
import { Unreachable } from "../../../RaftError.ts"
import type { Storage } from "../../../Storage.ts"

export interface Wanted {
  readonly offset: number
  readonly length: number
}

/** Some bytes of a snapshot. There are none at the end of it. */
export interface Piece {
  readonly snapshot: Snapshot
  readonly bytes: Uint8Array
}

export interface Options {
  readonly storage: Pick<Storage["Service"], "readSnapshot">
  readonly clock: { readonly now: () => number }
  readonly current: { readonly state: Pick<State, "id" | "snapshot"> }
  /** How many bytes one answer can have. */
  readonly maxBytes: number
  /** Called with each piece. */
  readonly onPiece: () => void
}

/** The longest piece. Encoding one must not hold up the node. */
const maxPieceBytes = 256 * 1024

/** How long a new snapshot waits for the next request, in milliseconds. */
const patience = 30_000

/** How often a snapshot that waits looks whether the operator is done, in milliseconds. */
const look = 250

export class SnapshotExport {
  readonly #options: Options
  readonly #longest: number
  #askedAt = Number.NEGATIVE_INFINITY

  constructor(options: Options) {
    this.#options = options
    // The bytes are sent as Base64, beside the description of the snapshot.
    this.#longest = Math.min(maxPieceBytes, Math.floor(options.maxBytes / 2))
  }

  read({ length, offset }: Wanted): Effect.Effect<Piece, Unreachable> {
    return Effect.gen({ self: this }, function*() {
      const { clock, current: { state: { snapshot } }, onPiece, storage } = this.#options
      const size = Math.max(0, Math.min(length, this.#longest, snapshot.size - offset))
      const isLast = offset + size >= snapshot.size
      this.#askedAt = isLast ? Number.NEGATIVE_INFINITY : clock.now()
      onPiece()
      const bytes = size === 0 ? new Uint8Array(0) : yield* storage.readSnapshot(snapshot, offset, size)
      return { snapshot, bytes }
    }).pipe(Effect.catchTag("StorageError", ({ message }) => {
      const detail = `its snapshot cannot be read: ${message}`
      return Effect.fail(new Unreachable({ node: this.#options.current.state.id, reason: "Refused", detail }))
    }))
  }

  /** Waits as long as an operator copies the snapshot. Undefined if none does. */
  whileRead(): Effect.Effect<void> | undefined {
    const isRead = this.#options.clock.now() - this.#askedAt < patience
    if (!isRead) return undefined
    return Effect.andThen(Effect.sleep(look), Effect.suspend(() => this.whileRead() ?? Effect.void))
  }
}
