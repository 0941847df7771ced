/**
 * A node's current snapshot, open for reading. The file of a replaced snapshot stays open until its last read
 * completes.
 */
import { Log } from "effect-raft/engine"
import type { StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { join } from "node:path"
import type { Disk } from "../disk/disk.ts"
import type { File } from "../disk/file.ts"
import * as SnapshotFile from "./snapshotFile.ts"
import { nameOf } from "./snapshotNames.ts"

export class CurrentSnapshot {
  readonly snapshot: Log.Snapshot
  /** The name of its file. Undefined if the snapshot has size 0 and therefore no file. */
  readonly name: string | undefined
  readonly #seed: number
  readonly #file: File | undefined
  readonly #scope: Scope.Closeable
  #readers = 0
  #isReplaced = false

  private constructor(snapshot: Log.Snapshot, seed: number, file: File | undefined, scope: Scope.Closeable) {
    this.snapshot = snapshot
    this.name = file && nameOf(snapshot.index, snapshot)
    this.#seed = seed
    this.#file = file
    this.#scope = scope
  }

  /** Opens the file and verifies its header. Closing the scope `outer` also closes the file. */
  static open(
    disk: Disk,
    directory: string,
    seed: number,
    snapshot: Log.Snapshot,
    outer: Scope.Scope
  ): Effect.Effect<CurrentSnapshot, StorageError> {
    return Effect.gen(function*() {
      const scope = yield* Scope.fork(outer)
      if (snapshot.size === 0) return new CurrentSnapshot(snapshot, seed, undefined, scope)
      const path = join(directory, nameOf(snapshot.index, snapshot))
      const file = yield* Scope.provide(disk.open(path, "existing"), scope)
      yield* SnapshotFile.verify(file, seed, snapshot.index, snapshot)
      return new CurrentSnapshot(snapshot, seed, file, scope)
    })
  }

  /** Whether this file holds `snapshot`, and the snapshot has at least `end` bytes. */
  covers(snapshot: Log.Snapshot, end: number): boolean {
    return Log.isSameSnapshot(this.snapshot, snapshot) && end <= snapshot.size
  }

  read(offset: number, length: number): Effect.Effect<Uint8Array, StorageError> {
    const file = this.#file
    if (file === undefined) return Effect.succeed(new Uint8Array(0))
    this.#readers++
    return Effect.ensuring(
      SnapshotFile.read(file, this.#seed, this.snapshot.size, offset, length),
      Effect.suspend(() => {
        this.#readers--
        return this.#closeIfUnused()
      })
    )
  }

  replace(): Effect.Effect<void> {
    this.#isReplaced = true
    return this.#closeIfUnused()
  }

  #closeIfUnused(): Effect.Effect<void> {
    return this.#isReplaced && this.#readers === 0 ? Scope.close(this.#scope, Exit.void) : Effect.void
  }
}
