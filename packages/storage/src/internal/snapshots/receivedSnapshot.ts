/** A snapshot that is being received from another node, chunk by chunk. */
import { Log } from "effect-raft/engine"
import * as Checksum from "effect-raft/shared/Checksum"
import type { SnapshotChunk, SnapshotTaken, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import type { Disk } from "../disk/disk.ts"
import { corrupt } from "../disk/file.ts"
import { SnapshotWriter } from "./snapshotFile.ts"

export class ReceivedSnapshot {
  readonly snapshot: Log.Snapshot
  readonly #path: string
  readonly #writer: SnapshotWriter
  readonly #scope: Scope.Closeable

  private constructor(snapshot: Log.Snapshot, path: string, writer: SnapshotWriter, scope: Scope.Closeable) {
    this.snapshot = snapshot
    this.#path = path
    this.#writer = writer
    this.#scope = scope
  }

  /** Creates a new file at `path`. Closing the scope `outer` also closes the file. */
  static create(
    disk: Disk,
    path: string,
    options: { readonly seed: number; readonly syncBytes: number },
    snapshot: Log.Snapshot,
    outer: Scope.Scope
  ): Effect.Effect<ReceivedSnapshot, StorageError> {
    return Effect.gen(function*() {
      const scope = yield* Scope.fork(outer)
      const file = yield* Scope.provide(disk.open(path, "empty"), scope)
      return new ReceivedSnapshot(snapshot, path, new SnapshotWriter(file, options.seed, options.syncBytes), scope)
    })
  }

  /** Whether the chunk belongs to this snapshot and starts where the previous one ended. */
  isNext({ offset, snapshot }: SnapshotChunk): boolean {
    return Log.isSameSnapshot(this.snapshot, snapshot) && this.#writer.taken.size === offset
  }

  write(bytes: Uint8Array): Effect.Effect<void, StorageError> {
    return this.#writer.write(bytes)
  }

  /** Fsyncs and closes the file, and verifies that it contains the whole snapshot. */
  complete(): Effect.Effect<SnapshotTaken, StorageError> {
    return Effect.gen({ self: this }, function*() {
      const { snapshot } = this
      const taken = yield* this.#writer.complete(snapshot.index, snapshot)
      yield* this.close()
      if (!Checksum.matches(taken, snapshot)) {
        return yield* corrupt(this.#path, 0, `the received bytes do not match the snapshot at ${snapshot.index}`)
      }
      return snapshot
    })
  }

  close(): Effect.Effect<void> {
    return Scope.close(this.#scope, Exit.void)
  }
}
