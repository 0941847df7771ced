/**
 * Replaces the current snapshot if the node fails to read it for a member or for a backup.
 *
 * The node keeps running, because its live state is intact and a restart from that snapshot would fail.
 *
 * A snapshot without a checksum, which 0.5.0 could write, is replaced at startup, because it cannot be verified.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { isSameSnapshot, type Snapshot } from "../../../engine/data/Log.ts"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { State } from "../../../engine/data/State.ts"
import { Unknown } from "../../../RaftError.ts"
import * as Checksum from "../../../shared/Checksum.ts"
import type { Storage, StorageError } from "../../../Storage.ts"
import type { Alarms } from "../../alarms/alarms.ts"
import type { Parts as RebuildParts } from "../../checks/repair/rebuild.ts"
import { withRetries } from "../../primitives/readRetries.ts"

export interface Options {
  readonly storage: Pick<Storage["Service"], "readSnapshot">
  readonly alarms: Pick<Alarms, "raise">
  readonly current: { readonly state: Pick<State, "applied" | "id" | "snapshot" | "snapshotting"> }
}

/** The delay between attempts to take a new snapshot, in milliseconds. */
const retryInterval = 1000

export class SnapshotRepair {
  readonly #options: Options
  readonly #isWanted = Latch.makeUnsafe()
  #unreadable: Snapshot | undefined

  constructor(options: Options) {
    this.#options = options
  }

  /** Like `Storage.readSnapshot`, but retries, and starts the repair if the read still fails. */
  readonly readSnapshot: Options["storage"]["readSnapshot"] = (snapshot, offset, length) =>
    Effect.suspend(() => {
      const read = () => this.#options.storage.readSnapshot(snapshot, offset, length)
      const isStored = () => this.#isStored(snapshot)
      if (!isStored()) return read()
      return Effect.tapError(withRetries("the snapshot", read, isStored), (error) => this.#onFailure(snapshot, error))
    })

  /** Whether the snapshot is current and durable. Reads of any other snapshot can fail on a healthy disk. */
  #isStored(snapshot: Snapshot): boolean {
    const { state } = this.#options.current
    return isSameSnapshot(state.snapshot, snapshot) && state.snapshotting?.write === undefined &&
      state.applied >= snapshot.index
  }

  #onFailure(snapshot: Snapshot, error: StorageError): Effect.Effect<void> {
    if (!this.#isStored(snapshot) || this.#needsRepair) return Effect.void
    const { alarms, current: { state: { id } } } = this.#options
    const message = `${id} could not read its snapshot at entry ${snapshot.index}, and replaces it automatically ` +
      `once a later entry is committed. Check this disk, and run \`effect-raft doctor\` before you stop ${id}: ${error.message}`
    alarms.raise("disk", `snapshot of ${id}`, message)
    this.#unreadable = snapshot
    this.#isWanted.openUnsafe()
    return Effect.logWarning(message)
  }

  get #needsRepair(): boolean {
    return this.#unreadable !== undefined && isSameSnapshot(this.#options.current.state.snapshot, this.#unreadable)
  }

  awaitsRepair(index: Index): boolean {
    return this.#needsRepair && this.#unreadable?.index === index
  }

  /** Fails if the snapshot at `index` awaits repair. Without new entries, a snapshot request returns that snapshot. */
  checkReadable(index: Index): Effect.Effect<void, Unknown> {
    if (!this.awaitsRepair(index)) return Effect.void
    const reason = `the snapshot at entry ${index} could not be read, and is replaced once a later entry is committed`
    return Effect.fail(new Unknown({ position: undefined, reason }))
  }

  run({ requestEntry, takeSnapshot }: Pick<RebuildParts, "requestEntry" | "takeSnapshot">): Effect.Effect<never> {
    const initial = this.#options.current.state.snapshot
    if (Checksum.isMissing(initial)) this.#isWanted.openUnsafe()
    const attempt = Effect.suspend(() => {
      const { applied, snapshot } = this.#options.current.state
      if (!this.#needsRepair && !(Checksum.isMissing(initial) && isSameSnapshot(snapshot, initial))) {
        this.#isWanted.closeUnsafe()
        return Effect.void
      }
      // A new snapshot needs a new index, so an idle leader appends an entry.
      return applied > snapshot.index ? takeSnapshot : Effect.sync(requestEntry)
    })
    return Effect.forever(Effect.andThen(this.#isWanted.whenOpen(attempt), Effect.sleep(retryInterval)))
  }
}
