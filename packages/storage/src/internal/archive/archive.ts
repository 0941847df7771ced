/**
 * The archive of both backends: replaced snapshots and compacted entries, for point-in-time recovery. The node never
 * reads them, so a failure here only shortens the reach.
 *
 * Entries are copied when a snapshot has been taken, while log writes continue. The write that makes a snapshot current
 * first copies what is still missing: entries that were not durable yet, or the log that a received snapshot replaces.
 */
import { Log, type State } from "effect-raft/engine"
import type { Retention } from "effect-raft/StateMachine"
import { snapshotBytes, type Storage, StorageError } from "effect-raft/Storage"
import type { Clock } from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { join } from "node:path"
import { Disk, makeDirectory } from "../disk/disk.ts"
import type { Space } from "../disk/diskMonitor.ts"
import { codeOf, failed, type File, isFull, writeAll } from "../disk/file.ts"
import { SnapshotWriter } from "../snapshots/snapshotFile.ts"
import * as ArchiveClock from "./archiveClock.ts"
import { type Archived, list, type Location, pathOf } from "./archiveNames.ts"
import * as EntriesFile from "./entriesFile.ts"
import { Pruner } from "./pruner.ts"
import * as RetentionPolicy from "./retentionPolicy.ts"

type Calls = Required<Storage["Service"]>

export interface Source extends Pick<Calls, "read" | "readSnapshot" | "snapshots" | "takeSnapshot" | "write"> {
  /** The durable state. */
  readonly recovered: () => State.Recovered
  /** The path of a snapshot, if the backend stores it as a file. */
  readonly snapshotPath?: (snapshot: Log.Snapshot) => string
}

interface Options extends Location {
  readonly source: Source
  readonly retention: Retention
  readonly clock: Clock
  readonly space: Effect.Effect<Space>
}

/** The entries that are decoded at a time, on the event loop. */
const batchBytes = 256 * 1024
/** The bytes copied between fsyncs, and between checks of the free space. */
const syncBytes = 16 * 1024 * 1024
/** The bytes that the disk must accept after a failed log write, or the archive shrinks. */
const probeBytes = 1024 * 1024

const reservedSpace = "the remaining free space is reserved for the node's data: enlarge the disk"

const draftName = "copy.draft"
const probeName = "probe.draft"

export class Archive {
  readonly pruner: Pruner
  readonly #options: Options
  readonly #clock: ArchiveClock.ArchiveClock
  readonly #copying = Semaphore.makeUnsafe(1)
  /** The index up to which the last failed copy should have reached. It is not repeated while log writes wait. */
  #failedAt: number | undefined
  /** The size that the file being copied has reached, including a write that failed. */
  #draftBytes = 0
  #lastSnapshotLackedSpace = false

  private constructor(options: Options, clock: ArchiveClock.ArchiveClock) {
    const { source } = options
    this.#options = options
    this.#clock = clock
    this.pruner = new Pruner({
      ...options,
      clock,
      current: () => source.recovered().snapshot?.index ?? 0,
      isShared: ({ index, kind }) =>
        kind === "base" && source.snapshotPath !== undefined && source.snapshots().some((kept) => kept.index === index)
    })
  }

  static readonly open = Effect.fnUntraced(function*(options: Options) {
    for (const name of [draftName, probeName]) yield* Effect.ignore(options.disk.remove(join(options.directory, name)))
    const archive = new Archive(options, yield* ArchiveClock.resume(options, options.clock))
    yield* archive.pruner.prune()
    return archive
  })

  readonly takeSnapshot: Calls["takeSnapshot"] = (index, bytes) =>
    this.pruner.prune().pipe(
      Effect.andThen(() => this.#options.source.takeSnapshot(index, bytes)),
      Effect.tapError((error) => this.#afterSnapshot(error instanceof StorageError && isFull(error))),
      Effect.tap(() => Effect.andThen(this.#afterSnapshot(false), this.#extend(index)))
    )

  readonly write: Calls["write"] = (writes, options) => {
    const { source } = this.#options
    const at = writes.findLastIndex(({ chunk, snapshot }) => snapshot !== undefined || chunk?.offset === 0)
    if (at < 0) return this.#writeLog(writes, options)
    return Effect.gen({ self: this }, function*() {
      if (at > 0) yield* this.write(writes.slice(0, at), options)
      const { chunk, snapshot } = writes[at] ?? {}
      // A received snapshot is stored, and then restored to a file.
      if (chunk?.offset === 0) yield* this.pruner.prune(2 * chunk.snapshot.size)
      // A witness has empty snapshots.
      if (snapshot !== undefined && snapshot.size > 0) {
        yield* this.#extend(Log.holds(source.recovered().log, snapshot) ? snapshot.index : snapshot.index - 1)
      }
      yield* this.#writeLog(writes.slice(at), options)
    })
  }

  readonly #writeLog: Calls["write"] = (writes, options) => {
    const writing = this.#options.source.write(writes, options)
    return writing === Effect.void ? writing : Effect.tapError(writing, () => this.#afterFailedWrite())
  }

  /** The node repeats a failed snapshot. The archive gives way from the second failure on. */
  #afterSnapshot(lacksSpace: boolean): Effect.Effect<void> {
    const isLasting = lacksSpace && this.#lastSnapshotLackedSpace
    this.#lastSnapshotLackedSpace = lacksSpace
    return isLasting ? Effect.asVoid(this.pruner.deleteOldest("node")) : Effect.void
  }

  /**
   * A failed log write stops the node, so make room for its restart. A write of the archive's own shows whether space
   * is lacking: the shortage may be over, and SQLite reports a quota as an I/O error.
   */
  #afterFailedWrite(): Effect.Effect<void> {
    const { directory, disk } = this.#options
    const path = join(directory, probeName)
    return Effect.flatMap(disk.open(path, "empty"), (file) => writeAll(file, [Buffer.alloc(probeBytes)], 0)).pipe(
      Effect.scoped,
      Effect.ensuring(Effect.ignore(disk.remove(path))),
      Effect.catch((error) => isFull(error) ? Effect.asVoid(this.pruner.deleteOldest("node")) : Effect.void)
    )
  }

  /**
   * Archives the current snapshot, and the durable entries up to `index`. After a system error, it tries once more. If
   * space is still lacking, the oldest parts give way, until they amount to the bytes that the copy has tried to write.
   */
  #extend(index: number): Effect.Effect<void> {
    return this.#copying.withPermit(Effect.gen({ self: this }, function*() {
      if (this.#options.retention.window === 0 || index === this.#failedAt) return
      const attempt = Effect.match(this.#addMissing(index), { onFailure: (error) => error, onSuccess: () => undefined })
      let error = yield* attempt
      if (error !== undefined && codeOf(error) !== undefined) error = yield* attempt
      let deletedBytes = 0
      while (error !== undefined && isFull(error) && deletedBytes <= this.#draftBytes) {
        const deleted = yield* this.pruner.deleteOldest("copy")
        if (deleted.length === 0) break
        deletedBytes += RetentionPolicy.bytesOf(deleted)
        error = yield* attempt
      }
      if (error === undefined) return
      this.#failedAt = index
      yield* Effect.logWarning(`point-in-time recovery may not reach back before entry ${index}: ${error.message}`)
      yield* this.pruner.prune()
    }))
  }

  #addMissing(index: number): Effect.Effect<void, StorageError> {
    const { disk, source } = this.#options
    return Effect.gen({ self: this }, function*() {
      const { log, snapshot } = source.recovered()
      const files: Array<Archived> = []
      for (const file of yield* list(this.#options)) {
        // A leader may have replaced entries that were copied before their replacement was durable.
        const term = Log.termAt(log, file.last)
        if (typeof term === "number" && term !== file.term) yield* disk.remove(pathOf(this.#options, file))
        else files.push(file)
      }
      const { last } = RetentionPolicy.reachOf(files)
      const boundary = Log.boundaryAt(log, last >= log.boundary.index ? last : snapshot?.index ?? 0)
      const hasBase = files.some((file) => file.kind === "base" && file.index === snapshot?.index)
      if (snapshot !== undefined && snapshot.size > 0 && !hasBase) yield* this.#addBase(snapshot)
      const end = Math.min(index, log.last)
      if (boundary !== undefined && boundary.index < end) {
        yield* this.#addEntries(Log.beginAt(Log.truncateAfter(log, end), boundary))
      }
      yield* this.pruner.prune()
      // Do not copy again what the disk had no room for.
      if (this.pruner.reach.last < end) this.#failedAt = index
    })
  }

  #addBase(snapshot: Log.Snapshot): Effect.Effect<void, StorageError> {
    const { disk, source } = this.#options
    const { index, size: bytes, term } = snapshot
    const takenAt = Math.max(0, Math.ceil(source.snapshots().at(-1)?.takenAt ?? 0))
    const path = source.snapshotPath?.(snapshot)
    return this.#add((draft) => {
      const copy = Effect.scoped(Effect.gen({ self: this }, function*() {
        const file = yield* disk.open(draft, "empty")
        const writer = new SnapshotWriter(file, 0, Number.POSITIVE_INFINITY)
        yield* this.#copy(snapshotBytes(source, snapshot), file, (chunk) => writer.write(chunk))
        yield* writer.complete(index)
      }))
      const stored = path === undefined ? copy : Effect.catch(disk.link(path, draft), () => copy)
      return Effect.as(stored, { kind: "base", index, last: index, term, bytes, takenAt })
    })
  }

  #addEntries(log: Log.Log): Effect.Effect<void, StorageError> {
    const { disk, source } = this.#options
    const records = EntriesFile.encode({ log, entries: EntriesFile.batchesOf(source.read, batchBytes) })
    return this.#add((draft) =>
      Effect.scoped(Effect.gen({ self: this }, function*() {
        const file = yield* disk.open(draft, "empty")
        const bytes = yield* this.#copy(records, file, (chunk, offset) => writeAll(file, [chunk], offset))
        yield* file.sync
        const { index: last, term } = Log.lastPosition(log)
        return { kind: "entries", index: log.boundary.index, last, term, bytes, takenAt: 0 } as const
      }))
    )
  }

  /** Atomically adds the file that `create` writes. */
  #add(create: (draft: string) => Effect.Effect<Omit<Archived, "addedAt">, StorageError>) {
    const { directory, disk } = this.#options
    const draft = join(directory, draftName)
    return Effect.gen({ self: this }, function*() {
      this.#draftBytes = 0
      yield* Effect.provideService(makeDirectory(directory), Disk, disk)
      // A leftover draft may be a link to the current snapshot, so it must never be overwritten.
      if (yield* disk.exists(draft)) yield* disk.remove(draft)
      const file = yield* create(draft)
      yield* disk.rename(draft, pathOf(this.#options, { ...file, addedAt: this.#clock.now() }))
      yield* disk.syncDirectory(directory)
    }).pipe(Effect.onError(() => Effect.ignore(disk.remove(draft))))
  }

  /** Writes the chunks while the disk has room for them, and returns their size. */
  #copy(
    chunks: Stream.Stream<Uint8Array, StorageError>,
    file: File,
    write: (chunk: Uint8Array, offset: number) => Effect.Effect<void, StorageError>
  ): Effect.Effect<number, StorageError> {
    let nextCheck = 0
    return Stream.runFoldEffect(chunks, () => 0, (offset, chunk) =>
      Effect.gen({ self: this }, function*() {
        if (offset >= nextCheck) {
          nextCheck = offset + syncBytes
          if (offset > 0) yield* file.syncData
          yield* this.pruner.prune()
          const lacksRoom = this.pruner.bytes === 0 && (yield* this.#options.space).spare < 0
          if (lacksRoom) return yield* failed("write", file.path, new Error(reservedSpace))
        }
        this.#draftBytes = offset + chunk.length
        yield* write(chunk, offset)
        return offset + chunk.length
      }))
  }
}
