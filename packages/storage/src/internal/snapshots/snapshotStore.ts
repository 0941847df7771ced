/**
 * The snapshot files in a node's directory: the current snapshot and the candidates to replace it.
 *
 * A snapshot is taken or received into a temporary file, which is renamed once it is complete and durable. It becomes
 * current when a WAL record references it. The previous snapshot is then deleted, unless `snapshotsKept` retains it.
 * While that record is being written, the store keeps the candidate even if the node takes a newer snapshot. After a
 * crash, `open` deletes the snapshots that never became current. Those that are ahead of the log (orphans) are set
 * aside instead.
 */
import { Log, type LogPosition } from "effect-raft/engine"
import type { RetainedSnapshot, SnapshotChunk, SnapshotTaken, Storage, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { join } from "node:path"
import { Disk } from "../disk/disk.ts"
import { corrupt, failed } from "../disk/file.ts"
import * as FileStats from "../disk/fileStats.ts"
import { CurrentSnapshot } from "./currentSnapshot.ts"
import * as OrphanedSnapshots from "./orphanedSnapshots.ts"
import { ReceivedSnapshot } from "./receivedSnapshot.ts"
import { SnapshotWriter } from "./snapshotFile.ts"
import { indexIn, isName, nameOf, receivedTempName, takenTempName } from "./snapshotNames.ts"

export interface SnapshotStore {
  /** Stores the bytes as a snapshot of everything up to `index`. */
  readonly take: <E>(
    index: LogPosition.Index,
    bytes: Stream.Stream<Uint8Array, E>
  ) => Effect.Effect<SnapshotTaken, StorageError | E>
  /** Stores a snapshot chunk received from another node. */
  readonly receive: (chunk: SnapshotChunk) => Effect.Effect<void, StorageError>
  /** Ensures that the snapshot is complete and durable before a record references it. */
  readonly prepare: (snapshot: Log.Snapshot) => Effect.Effect<void, StorageError>
  /** Makes the snapshot current, once a durable record references it. */
  readonly makeCurrent: (snapshot: Log.Snapshot) => Effect.Effect<void, StorageError>
  readonly readSnapshot: Storage["Service"]["readSnapshot"]
  /** The older snapshots and the current one. */
  readonly retained: () => ReadonlyArray<RetainedSnapshot>
  /** Durably deletes the snapshots before `index`, regardless of `snapshotsKept`. Never deletes the current one. */
  readonly removeBefore: (index: LogPosition.Index) => Effect.Effect<void, StorageError>
  /** Sets aside the snapshots that are ahead of the log. Runs only once. */
  readonly setAsideOrphans: Effect.Effect<void, StorageError>
  /** Deletes the files that a crash left in the directory. */
  readonly removeLeftovers: Effect.Effect<void>
}

/** A complete snapshot that is not current yet. */
interface Pending {
  readonly index: LogPosition.Index
  /** Whether an in-flight WAL record references the snapshot. */
  readonly isReferenced: boolean
}

export interface Options {
  readonly directory: string
  /** The number of bytes written between fsyncs. */
  readonly syncBytes: number
  /** The number of snapshots to retain, including the current one. */
  readonly snapshotsKept: number
}

/**
 * Opens the current snapshot, which is the one that the log references. Changes nothing. `last` is the last index
 * of the log.
 */
export const open = Effect.fnUntraced(
  function*(
    options: Options,
    seed: number,
    current: Log.Snapshot | undefined,
    last: LogPosition.Index = Number.POSITIVE_INFINITY
  ) {
    const { directory } = options
    const disk = yield* Disk
    const store = new Store(disk, options, seed, yield* Effect.scope)
    const name = current !== undefined && current.size > 0 ? nameOf(current.index, current) : undefined
    const names = yield* disk.list(directory)
    if (current !== undefined) {
      if (name !== undefined && !names.includes(name)) {
        return yield* corrupt(join(directory, name), 0, `the snapshot at ${current.index} is missing`)
      }
      yield* store.makeCurrent(current)
    }
    const tempFiles = names.filter((each) => each === takenTempName || each === receivedTempName)
    const others = names.filter((each) => isName(each) && each !== name).sort()
    // Retain only snapshots older than the current snapshot. No record references a newer snapshot.
    const older = others.filter((each) => current !== undefined && indexIn(each) < current.index)
    const orphans = others.filter((each) => indexIn(each) > last)
    const newer = others.slice(older.length).filter((each) => !orphans.includes(each))
    const leftovers = [...tempFiles, ...newer, ...store.addOlder(older)]
    const setAside = (each: string) => OrphanedSnapshots.setAside(disk, directory, each)
    const setAsideOrphans = orphans.length === 0
      ? Effect.void
      : Effect.uninterruptible(yield* Effect.cached(Effect.forEach(orphans, setAside, { discard: true })))
    const snapshots: SnapshotStore = {
      setAsideOrphans,
      // Set the orphans aside first, because the new snapshot may get the same file name.
      take: (index, bytes) => Effect.andThen(setAsideOrphans, store.take(index, bytes)),
      receive: (chunk) => store.receive(chunk),
      prepare: (snapshot) => store.prepare(snapshot),
      makeCurrent: (snapshot) => store.makeCurrent(snapshot),
      retained: () => store.retained(),
      removeBefore: (index) => store.removeBefore(index),
      readSnapshot: (snapshot, offset, length) => store.read(snapshot, offset, length),
      removeLeftovers: Effect.forEach(leftovers, (each) => Effect.ignore(disk.remove(join(directory, each))), {
        discard: true
      })
    }
    return snapshots
  }
)

class Store {
  readonly #disk: Disk
  readonly #directory: string
  readonly #options: Options
  readonly #seed: number
  readonly #scope: Scope.Scope
  #received: ReceivedSnapshot | undefined
  #current: CurrentSnapshot | undefined
  /** Keyed by file name. */
  readonly #pending = new Map<string, Pending>()
  /** The file names of retained older snapshots, oldest first. */
  #older: ReadonlyArray<string> = []
  /** The cached result of `retained`, which the node calls for every status report. */
  #retained: ReadonlyArray<RetainedSnapshot> | undefined

  constructor(disk: Disk, options: Options, seed: number, scope: Scope.Scope) {
    this.#disk = disk
    this.#directory = options.directory
    this.#options = options
    this.#seed = seed
    this.#scope = scope
  }

  /** Adds older snapshots, oldest first. Returns the names of those that exceed `snapshotsKept`. */
  addOlder(names: ReadonlyArray<string>): ReadonlyArray<string> {
    const all = [...this.#older, ...names]
    const excess = Math.max(0, all.length - (this.#options.snapshotsKept - 1))
    this.#older = all.slice(excess)
    this.#retained = undefined
    return all.slice(0, excess)
  }

  retained(): ReadonlyArray<RetainedSnapshot> {
    return this.#retained ??= [...this.#older, this.#current?.name].filter((name) => name !== undefined)
      .map((name) => ({ index: indexIn(name), takenAt: FileStats.modifiedAt(join(this.#directory, name)) }))
  }

  /** Lists the directory, so that it also finds a file whose deletion has failed before. */
  removeBefore(index: LogPosition.Index): Effect.Effect<void, StorageError> {
    return Effect.gen({ self: this }, function*() {
      const limit = Math.min(index, this.#current?.snapshot.index ?? 0)
      for (const name of yield* this.#disk.list(this.#directory)) {
        if (!isName(name) || !(indexIn(name) < limit)) continue
        yield* this.#disk.remove(join(this.#directory, name))
        this.#older = this.#older.filter((each) => each !== name)
        this.#retained = undefined
      }
      yield* this.#disk.syncDirectory(this.#directory)
    })
  }

  /** Writes a local snapshot. The temporary file has a fixed name, because only one snapshot is taken at a time. */
  take<E>(
    index: LogPosition.Index,
    bytes: Stream.Stream<Uint8Array, E>
  ): Effect.Effect<SnapshotTaken, StorageError | E> {
    const tempPath = join(this.#directory, takenTempName)
    const writing = Effect.scoped(Effect.gen({ self: this }, function*() {
      const file = yield* this.#disk.open(tempPath, "empty")
      const writer = new SnapshotWriter(file, this.#seed, this.#options.syncBytes)
      yield* Stream.runForEach(bytes, (chunk) => writer.write(chunk))
      return yield* writer.complete(index)
    }))
    return Effect.flatMap(writing, (taken) => Effect.as(this.#publishTaken(tempPath, index, taken), taken)).pipe(
      Effect.onError(() => Effect.ignore(this.#disk.remove(tempPath)))
    )
  }

  receive(chunk: SnapshotChunk): Effect.Effect<void, StorageError> {
    return Effect.gen({ self: this }, function*() {
      if (chunk.offset === 0) {
        yield* this.#closeReceived()
        const path = join(this.#directory, receivedTempName)
        const options = { seed: this.#seed, syncBytes: this.#options.syncBytes }
        this.#received = yield* ReceivedSnapshot.create(this.#disk, path, options, chunk.snapshot, this.#scope)
      }
      const received = this.#received
      if (received?.isNext(chunk) !== true) {
        return yield* Effect.die(new Error(`the chunk at offset ${chunk.offset} is out of order`))
      }
      yield* received.write(chunk.bytes)
    })
  }

  prepare(snapshot: Log.Snapshot): Effect.Effect<void, StorageError> {
    return Effect.gen({ self: this }, function*() {
      const isEmpty = snapshot.size === 0 && snapshot.checksum === 0
      if (isEmpty) return
      const name = nameOf(snapshot.index, snapshot)
      const pending = { index: snapshot.index, isReferenced: true }
      if (this.#pending.has(name)) return void this.#pending.set(name, pending)
      const tempPath = join(this.#directory, receivedTempName)
      const received = this.#received
      if (received === undefined || !Log.isSameSnapshot(received.snapshot, snapshot)) {
        return yield* corrupt(tempPath, 0, `the snapshot at ${snapshot.index} was neither taken nor received`)
      }
      this.#received = undefined
      const taken = yield* received.complete()
      yield* this.#publish(tempPath, taken, pending)
    })
  }

  makeCurrent(snapshot: Log.Snapshot): Effect.Effect<void, StorageError> {
    return Effect.gen({ self: this }, function*() {
      const previous = this.#current
      if (previous !== undefined && Log.isSameSnapshot(previous.snapshot, snapshot)) return
      const current = yield* CurrentSnapshot.open(this.#disk, this.#directory, this.#seed, snapshot, this.#scope)
      this.#current = current
      const unused = this.#dropPending(({ index }) => index <= snapshot.index)
      // Discard a partly received snapshot unless it is newer than the new current snapshot.
      if (this.#received !== undefined && this.#received.snapshot.index <= snapshot.index) {
        yield* this.#closeReceived()
        unused.push(receivedTempName)
      }
      unused.push(...this.addOlder(previous?.name === undefined ? [] : [previous.name]))
      for (const each of unused) if (!this.#isKept(each)) yield* this.#remove(each)
      if (previous !== undefined) yield* previous.replace()
    })
  }

  read(snapshot: Log.Snapshot, offset: number, length: number): Effect.Effect<Uint8Array, StorageError> {
    return Effect.suspend(() => {
      if (this.#current?.covers(snapshot, offset + length) === true) return this.#current.read(offset, length)
      const detail = `bytes ${offset} to ${offset + length} of the snapshot at ${snapshot.index} are unavailable`
      return Effect.fail(failed("read", this.#directory, new Error(detail)))
    })
  }

  #closeReceived(): Effect.Effect<void> {
    const received = this.#received
    this.#received = undefined
    return received === undefined ? Effect.void : received.close()
  }

  /** Renames a complete temporary file. If this replaces an identical snapshot, `isReferenced` is preserved. */
  #publish(
    tempPath: string,
    taken: SnapshotTaken,
    { index, isReferenced }: Pending
  ): Effect.Effect<void, StorageError> {
    const name = nameOf(index, taken)
    const isStillReferenced = () => isReferenced || this.#pending.get(name)?.isReferenced === true
    return this.#disk.rename(tempPath, join(this.#directory, name)).pipe(
      Effect.andThen(this.#disk.syncDirectory(this.#directory)),
      Effect.map(() => void this.#pending.set(name, { index, isReferenced: isStillReferenced() }))
    )
  }

  /** Publishes a locally taken snapshot, and deletes older ones that no record references. */
  #publishTaken(tempPath: string, index: LogPosition.Index, taken: SnapshotTaken): Effect.Effect<void, StorageError> {
    return Effect.uninterruptible(Effect.gen({ self: this }, function*() {
      yield* this.#publish(tempPath, taken, { index, isReferenced: false })
      const newest = nameOf(index, taken)
      const isUnused = ({ isReferenced }: Pending, name: string) =>
        !isReferenced && name !== newest && !this.#isKept(name)
      for (const each of this.#dropPending(isUnused)) yield* this.#remove(each)
    }))
  }

  /**
   * Whether the file holds the current snapshot or a retained older one. A pending snapshot with the same contents has
   * the same file name, so check this before deleting a pending snapshot's file.
   */
  #isKept(name: string): boolean {
    return name === this.#current?.name || this.#older.includes(name)
  }

  /** Removes the matching pending snapshots and returns their names. */
  #dropPending(isUnused: (pending: Pending, name: string) => boolean): Array<string> {
    const unused = [...this.#pending].filter(([name, pending]) => isUnused(pending, name)).map(([name]) => name)
    for (const name of unused) this.#pending.delete(name)
    return unused
  }

  /** Deletes a file. If that fails, the next `open` retries. */
  #remove(name: string): Effect.Effect<void> {
    return Effect.ignore(this.#disk.remove(join(this.#directory, name)))
  }
}
