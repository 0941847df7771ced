/**
 * The snapshots in a node's directory: the current one, and those that may become current.
 *
 * While a snapshot is taken or received, its file has the name of a draft. When it is complete and durable, it gets its
 * final name. It becomes current when a record of the log names it. Then the snapshot before it is deleted, or kept if
 * `snapshotsKept` allows it. While such a record is being written, no newer snapshot replaces the one that it names.
 * After a crash, `open` deletes all snapshots that did not become current.
 */
import { Log, type LogPosition } from "effect-raft/engine"
import type { SnapshotChunk, SnapshotTaken, Storage, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { join } from "node:path"
import { Disk } from "../disk/disk.ts"
import { failed } from "../disk/file.ts"
import { corrupt } from "../wal/logScan.ts"
import { CurrentSnapshot } from "./currentSnapshot.ts"
import { ReceivedSnapshot } from "./receivedSnapshot.ts"
import { SnapshotWriter } from "./snapshotFile.ts"
import { indexIn, isName, nameOf, receivedDraft, takenDraft } from "./snapshotNames.ts"

export interface SnapshotStore {
  /** Stores the bytes as a snapshot of everything up to `index`. */
  readonly take: <E>(
    index: LogPosition.Index,
    bytes: Stream.Stream<Uint8Array, E>
  ) => Effect.Effect<SnapshotTaken, StorageError | E>
  /** Stores a piece of a snapshot that another node sends. */
  readonly receive: (chunk: SnapshotChunk) => Effect.Effect<void, StorageError>
  /** Makes sure that the snapshot is complete and durable, before a record names it. */
  readonly prepare: (snapshot: Log.Snapshot) => Effect.Effect<void, StorageError>
  /** Makes the snapshot current, after a record has named it. */
  readonly makeCurrent: (snapshot: Log.Snapshot) => Effect.Effect<void, StorageError>
  readonly readSnapshot: Storage["Service"]["readSnapshot"]
  /** Deletes the files that a crash left in the directory. */
  readonly removeLeftovers: Effect.Effect<void>
}

/** A complete snapshot that is not current yet. */
interface Pending {
  readonly index: LogPosition.Index
  /** Whether a record that is being written names it. */
  readonly isNamed: boolean
}

export interface Options {
  readonly directory: string
  /** How many bytes are written between two syncs. */
  readonly syncBytes: number
  /** How many snapshots stay, including the current one. */
  readonly snapshotsKept: number
}

/** Opens the current snapshot, which is the one that the log names. Changes nothing. */
export const open = Effect.fnUntraced(function*(options: Options, seed: number, current: Log.Snapshot | undefined) {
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
  const drafts = names.filter((each) => each === takenDraft || each === receivedDraft)
  const others = names.filter((each) => isName(each) && each !== name).sort()
  // A snapshot of a later entry than the current one never became current.
  const older = others.filter((each) => current !== undefined && indexIn(each) < current.index)
  const leftovers = [...drafts, ...others.slice(older.length), ...store.addOlder(older)]
  const snapshots: SnapshotStore = {
    take: (index, bytes) => store.take(index, bytes),
    receive: (chunk) => store.receive(chunk),
    prepare: (snapshot) => store.prepare(snapshot),
    makeCurrent: (snapshot) => store.makeCurrent(snapshot),
    readSnapshot: (snapshot, offset, length) => store.read(snapshot, offset, length),
    removeLeftovers: Effect.forEach(leftovers, (each) => Effect.ignore(disk.remove(join(directory, each))), {
      discard: true
    })
  }
  return snapshots
})

class Store {
  readonly #disk: Disk
  readonly #directory: string
  readonly #options: Options
  readonly #seed: number
  readonly #scope: Scope.Scope
  #received: ReceivedSnapshot | undefined
  #current: CurrentSnapshot | undefined
  /** By the names of their files. */
  readonly #pending = new Map<string, Pending>()
  /** The names of former current snapshots that are kept, oldest first. */
  #older: ReadonlyArray<string> = []

  constructor(disk: Disk, options: Options, seed: number, scope: Scope.Scope) {
    this.#disk = disk
    this.#directory = options.directory
    this.#options = options
    this.#seed = seed
    this.#scope = scope
  }

  /** Adds former current snapshots, oldest first. Returns the names of those that exceed `snapshotsKept`. */
  addOlder(names: ReadonlyArray<string>): ReadonlyArray<string> {
    const all = [...this.#older, ...names]
    const excess = Math.max(0, all.length - (this.#options.snapshotsKept - 1))
    this.#older = all.slice(excess)
    return all.slice(0, excess)
  }

  /** The storage takes one snapshot at a time, so one draft is enough. */
  take<E>(
    index: LogPosition.Index,
    bytes: Stream.Stream<Uint8Array, E>
  ): Effect.Effect<SnapshotTaken, StorageError | E> {
    const draft = join(this.#directory, takenDraft)
    const writing = Effect.scoped(Effect.gen({ self: this }, function*() {
      const file = yield* this.#disk.open(draft, "empty")
      const writer = new SnapshotWriter(file, this.#seed, this.#options.syncBytes)
      yield* Stream.runForEach(bytes, (piece) => writer.write(piece))
      return yield* writer.complete(index)
    }))
    return Effect.flatMap(writing, (taken) => Effect.as(this.#publishTaken(draft, index, taken), taken)).pipe(
      Effect.onError(() => Effect.ignore(this.#disk.remove(draft)))
    )
  }

  receive(chunk: SnapshotChunk): Effect.Effect<void, StorageError> {
    return Effect.gen({ self: this }, function*() {
      if (chunk.offset === 0) {
        yield* this.#closeReceived()
        const path = join(this.#directory, receivedDraft)
        const options = { seed: this.#seed, syncBytes: this.#options.syncBytes }
        this.#received = yield* ReceivedSnapshot.begin(this.#disk, path, options, chunk.snapshot, this.#scope)
      }
      const received = this.#received
      if (received?.isNext(chunk) !== true) {
        return yield* Effect.die(new Error(`a chunk at ${chunk.offset} does not follow what was received`))
      }
      yield* received.write(chunk.bytes)
    })
  }

  prepare(snapshot: Log.Snapshot): Effect.Effect<void, StorageError> {
    return Effect.gen({ self: this }, function*() {
      const isEmpty = snapshot.size === 0 && snapshot.checksum === 0
      if (isEmpty) return
      const name = nameOf(snapshot.index, snapshot)
      const pending = { index: snapshot.index, isNamed: true }
      if (this.#pending.has(name)) return void this.#pending.set(name, pending)
      const draft = join(this.#directory, receivedDraft)
      const received = this.#received
      if (received === undefined || !Log.isSameSnapshot(received.snapshot, snapshot)) {
        return yield* corrupt(draft, 0, `the snapshot at ${snapshot.index} was neither taken nor received`)
      }
      this.#received = undefined
      const taken = yield* received.complete()
      yield* this.#publish(draft, taken, pending)
    })
  }

  makeCurrent(snapshot: Log.Snapshot): Effect.Effect<void, StorageError> {
    return Effect.gen({ self: this }, function*() {
      const before = this.#current
      if (before !== undefined && Log.isSameSnapshot(before.snapshot, snapshot)) return
      const current = yield* CurrentSnapshot.open(this.#disk, this.#directory, this.#seed, snapshot, this.#scope)
      this.#current = current
      const unused = this.#dropPending(({ index }) => index <= snapshot.index)
      // The log has gone on without the snapshot that was being received.
      if (this.#received !== undefined && this.#received.snapshot.index <= snapshot.index) {
        yield* this.#closeReceived()
        unused.push(receivedDraft)
      }
      if (before?.name !== undefined) unused.push(...this.addOlder([before.name]))
      for (const each of unused) if (!this.#isKept(each)) yield* this.#remove(each)
      if (before !== undefined) yield* before.replace()
    })
  }

  read(snapshot: Log.Snapshot, offset: number, length: number): Effect.Effect<Uint8Array, StorageError> {
    return Effect.suspend(() => {
      if (this.#current?.holds(snapshot, offset + length) === true) return this.#current.read(offset, length)
      const detail = `bytes ${offset} to ${offset + length} of the snapshot at ${snapshot.index} are not there`
      return Effect.fail(failed("read", this.#directory, new Error(detail)))
    })
  }

  #closeReceived(): Effect.Effect<void> {
    const received = this.#received
    this.#received = undefined
    return received === undefined ? Effect.void : received.close()
  }

  /** Gives a complete draft its final name. The same snapshot may have it already, and a record may name that. */
  #publish(draft: string, taken: SnapshotTaken, { index, isNamed }: Pending): Effect.Effect<void, StorageError> {
    const name = nameOf(index, taken)
    const isStillNamed = () => isNamed || this.#pending.get(name)?.isNamed === true
    return this.#disk.rename(draft, join(this.#directory, name)).pipe(
      Effect.andThen(this.#disk.syncDirectory(this.#directory)),
      Effect.map(() => void this.#pending.set(name, { index, isNamed: isStillNamed() }))
    )
  }

  /** Publishes a snapshot that was taken here, and deletes older ones that no record names. */
  #publishTaken(draft: string, index: LogPosition.Index, taken: SnapshotTaken): Effect.Effect<void, StorageError> {
    return Effect.uninterruptible(Effect.gen({ self: this }, function*() {
      yield* this.#publish(draft, taken, { index, isNamed: false })
      const newest = nameOf(index, taken)
      const isUnused = ({ isNamed }: Pending, name: string) => !isNamed && name !== newest && !this.#isKept(name)
      for (const each of this.#dropPending(isUnused)) yield* this.#remove(each)
    }))
  }

  /** Whether the file is the current snapshot or an older one that stays. Either may have been taken again. */
  #isKept(name: string): boolean {
    return name === this.#current?.name || this.#older.includes(name)
  }

  /** Forgets some of the pending snapshots and returns their names. */
  #dropPending(isUnused: (pending: Pending, name: string) => boolean): Array<string> {
    const unused = [...this.#pending].filter(([name, pending]) => isUnused(pending, name)).map(([name]) => name)
    for (const name of unused) this.#pending.delete(name)
    return unused
  }

  /** Deletes a file. If that fails, the next `open` does it. */
  #remove(name: string): Effect.Effect<void> {
    return Effect.ignore(this.#disk.remove(join(this.#directory, name)))
  }
}
