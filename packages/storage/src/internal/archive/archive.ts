/**
 * The archive of both backends: replaced snapshots and compacted entries, for point-in-time recovery. The node never
 * reads them, so a failure here only shortens the reach.
 *
 * Entries are copied when a snapshot has been taken, while log writes continue. The write that makes a snapshot current
 * first copies what is still missing: entries that were not durable yet, or the log that a received snapshot replaces.
 */
import { Log, type State } from "effect-raft/engine"
import type { Retention } from "effect-raft/StateMachine"
import { snapshotBytes, type Storage, type StorageError } from "effect-raft/Storage"
import type { Clock } from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { join } from "node:path"
import { diskFull } from "../disk/directIo.ts"
import { Disk, makeDirectory } from "../disk/disk.ts"
import { failed, type File, isFull, writeAll } from "../disk/file.ts"
import * as SmallFile from "../disk/smallFile.ts"
import { SnapshotWriter } from "../snapshots/snapshotFile.ts"
import { type Archived, list, type Location, pathOf } from "./archiveNames.ts"
import * as EntriesFile from "./entriesFile.ts"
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
  /** The free bytes that the node does not need. Negative if the archive must shrink. */
  readonly spareBytes: Effect.Effect<number>
}

/** The entries that are decoded at a time, on the event loop. */
const batchBytes = 256 * 1024
/** The bytes copied between fsyncs, and between checks of the free space. */
const syncBytes = 16 * 1024 * 1024
/** How often the archive's clock is stored, in milliseconds. */
const clockInterval = 60_000

const [clockName, draftName] = ["clock", "copy.draft"]

export class Archive {
  bytes = 0
  reach = RetentionPolicy.reachOf([])
  readonly #options: Options
  readonly #copying = Semaphore.makeUnsafe(1)
  readonly #pruning = Semaphore.makeUnsafe(1)
  #clockOffset = 0
  #storedClock = 0
  /** The index up to which the last failed copy should have reached. It is not repeated while log writes wait. */
  #failedAt: number | undefined

  constructor(options: Options) {
    this.#options = options
  }

  readonly start = Effect.gen({ self: this }, function*() {
    const { directory, disk } = this.#options
    yield* Effect.ignore(disk.remove(join(directory, draftName)))
    const text = yield* Effect.orElseSucceed(SmallFile.read(join(directory, clockName)), () => undefined)
    const stored = /^\d{1,15}$/.test(String(text)) ? Number(text) : 0
    const files = yield* Effect.orElseSucceed(list(this.#options), () => [])
    this.#storedClock = Math.max(stored, ...files.map(({ addedAt }) => addedAt))
    this.#clockOffset = this.#storedClock - this.#now()
    yield* this.prune()
  })

  /** Deletes the files that exceed a limit, and leaves room for `needed` more bytes. */
  prune(needed = 0): Effect.Effect<void> {
    const { directory, disk, retention, source, spareBytes } = this.#options
    return Effect.gen({ self: this }, function*() {
      const files = yield* list(this.#options)
      const room = RetentionPolicy.bytesOf(files) + (yield* spareBytes) - needed
      const now = this.#now()
      const current = source.recovered().snapshot?.index ?? 0
      const kept = RetentionPolicy.select(files, { ...retention, now, current, room })
      this.bytes = RetentionPolicy.bytesOf(kept)
      this.reach = RetentionPolicy.reachOf(kept)
      const keeps = new Set(kept)
      for (const file of files) if (!keeps.has(file)) yield* Effect.ignore(disk.remove(pathOf(this.#options, file)))
      if (files.length > 0 && RetentionPolicy.bytesOf(files) > room) {
        yield* Effect.logWarning("the archive for point-in-time recovery was reduced, because disk space is low")
      }
      if (kept.length === 0 || now - this.#storedClock < clockInterval) return
      this.#storedClock = now
      yield* SmallFile.replace(directory, clockName, Buffer.from(String(now)))
    }).pipe(Effect.provideService(Disk, disk), Effect.ignore, this.#pruning.withPermit)
  }

  readonly takeSnapshot: Calls["takeSnapshot"] = (index, bytes) =>
    this.prune().pipe(
      Effect.andThen(() => this.#options.source.takeSnapshot(index, bytes)),
      Effect.tap(() => this.#extend(index))
    )

  readonly write: Calls["write"] = (writes, options) => {
    const { source } = this.#options
    const at = writes.findLastIndex(({ chunk, snapshot }) => snapshot !== undefined || chunk?.offset === 0)
    if (at < 0) return source.write(writes, options)
    return Effect.gen({ self: this }, function*() {
      if (at > 0) yield* this.write(writes.slice(0, at), options)
      const { chunk, snapshot } = writes[at] ?? {}
      // A received snapshot is stored, and then restored to a file.
      if (chunk?.offset === 0) yield* this.prune(2 * chunk.snapshot.size)
      // A witness has empty snapshots.
      if (snapshot !== undefined && snapshot.size > 0) {
        yield* this.#extend(Log.holds(source.recovered().log, snapshot) ? snapshot.index : snapshot.index - 1)
      }
      yield* source.write(writes.slice(at), options)
    })
  }

  /** The archive's clock counts the node's running time, so that neither a clock step nor downtime expires a file. */
  #now(): number {
    return this.#clockOffset + Number(this.#options.clock.monotonicTimeNanosUnsafe() / 1_000_000n)
  }

  /** Archives the current snapshot, and the durable entries up to `index`. */
  #extend(index: number): Effect.Effect<void> {
    const { disk, retention, source } = this.#options
    const copy = Effect.gen({ self: this }, function*() {
      if (retention.window === 0 || index === this.#failedAt) return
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
      yield* this.prune()
      // Do not copy again what the disk had no room for.
      if (this.reach.last < end) this.#failedAt = index
    })
    return this.#copying.withPermit(Effect.catch(copy, (error) => {
      this.#failedAt = index
      const warning = `point-in-time recovery may not reach back before entry ${index}: ${error.message}`
      // The free space does not reflect a quota.
      return Effect.andThen(Effect.logWarning(warning), this.prune(isFull(error) ? Number.MAX_SAFE_INTEGER : 0))
    }))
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
      yield* Effect.provideService(makeDirectory(directory), Disk, disk)
      // A leftover draft may be a link to the current snapshot, so it must never be overwritten.
      if (yield* disk.exists(draft)) yield* disk.remove(draft)
      const file = yield* create(draft)
      yield* disk.rename(draft, pathOf(this.#options, { ...file, addedAt: this.#now() }))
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
          yield* this.prune()
          const lacksRoom = this.bytes === 0 && (yield* this.#options.spareBytes) < 0
          if (lacksRoom) return yield* failed("write", file.path, diskFull())
        }
        yield* write(chunk, offset)
        return offset + chunk.length
      }))
  }
}
