/**
 * The implementation of an open `SqliteStorage`.
 *
 * Each batch of writes is one transaction that stores only the batch's net effect. The in-memory state changes once the
 * transaction is durable. Reads issued during a transaction run after it.
 */
import type { LogPosition } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import * as Recovery from "effect-raft/Recovery"
import type { Identity, StorageError, StorageWrite } from "effect-raft/Storage"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import * as ArchiveNames from "../archive/archiveNames.ts"
import { failed } from "../disk/file.ts"
import { realPathOf } from "../disk/lockFile.ts"
import * as FileVersions from "../fileVersions.ts"
import type * as Lifecycle from "../lifecycle.ts"
import { corruptRow } from "./corruptRows.ts"
import type { Database, Statement } from "./database.ts"
import type { State } from "./metadataRows.ts"
import * as MetadataRows from "./metadataRows.ts"
import * as OpenDatabase from "./openDatabase.ts"
import { type Current, SnapshotBlocks } from "./snapshotBlocks.ts"
import type { Row } from "./statements.ts"
import * as Tables from "./tables.ts"

type Index = LogPosition.Index

interface OpenStorage {
  readonly database: Database
  readonly snapshots: SnapshotBlocks
  readonly scope: Scope.Scope
  readonly sweeping: Semaphore.Semaphore
  state: State
  /** The format version. */
  version: number
  /** Whether all stored entries are intact. If not, the first write removes the corrupt part of the log. */
  isIntact: boolean
  /** The number of writes that have removed entries, and whether such a write is in flight. */
  removals: number
  isRemoving: boolean
}

/** Opens the database and recovers its durable state. */
export const open = Effect.fnUntraced(function*(path: string, identity: Identity, scanBytes: number) {
  const opening = yield* OpenDatabase.open(path, identity, scanBytes)
  const { alarms, database, incarnation, isIntact, newest, state, version } = opening
  const { damaged, number, recovered, since } = state
  const storage: OpenStorage = {
    database,
    snapshots: new SnapshotBlocks(database, newest, recovered.snapshot && { snapshot: recovered.snapshot, number }),
    scope: yield* Effect.scope,
    sweeping: yield* Semaphore.make(1),
    state,
    version,
    isIntact,
    removals: 0,
    isRemoving: false
  }
  // Skip the cleanup of a corrupt database, which must stay unchanged until the first write.
  if (isIntact) yield* removeUnused(storage)
  const opened: Lifecycle.Session = {
    loaded: {
      ...recovered,
      incarnation,
      ...(damaged && { damaged }),
      ...(alarms !== undefined && { alarms }),
      ...(since !== undefined && { snapshotAge: (yield* Clock.currentTimeMillis) - since })
    },
    file: () => database,
    recovered: () => storage.state.recovered,
    archiveDirectory: ArchiveNames.besideDatabase(realPathOf(path)),
    write: (writes) => write(storage, writes),
    read: (from, to, maxBytes) => read(storage, from, to, maxBytes),
    takeSnapshot: (index, bytes) => Effect.onExit(storage.snapshots.take(index, bytes), () => removeUnused(storage)),
    readSnapshot: (snapshot, offset, length) => storage.snapshots.read(snapshot, offset, length),
    snapshots: () => {
      const { recovered: { snapshot }, since: takenAt } = storage.state
      return snapshot === undefined ? [] : [{ index: snapshot.index, takenAt }]
    },
    erasure: {
      prefix: `${path}-`,
      withFreeSpace: path,
      logFileWith: ({ index }) =>
        sweep(storage).pipe(
          Effect.andThen(() => database.run("read", [Tables.findSlabUpTo(index)])),
          Effect.map(([rows = []]) => rows.length > 0 ? path : undefined)
        ),
      removeSnapshotsBefore: () => sweep(storage)
    },
    keepAlarms: (text) => Effect.asVoid(database.run("keep alarms", [MetadataRows.alarms(text)]))
  }
  return opened
})

/** The combined effect of a batch of writes. */
interface BatchResult {
  readonly recovered: State["recovered"]
  /** The index of the last existing entry that is retained. */
  readonly kept: Index
  readonly added: ReadonlyArray<Entries.Entries>
}

/** Applies the writes in order. Throws if a write is inconsistent with the log, which is a bug. */
const applyAll = (before: State["recovered"], writes: ReadonlyArray<StorageWrite>): BatchResult => {
  let recovered = before
  let kept = before.log.last
  let added: ReadonlyArray<Entries.Entries> = []
  for (const write of writes) {
    const inconsistency = Recovery.misfit(recovered, write)
    if (inconsistency !== undefined) throw new Error(inconsistency)
    recovered = Recovery.after(recovered, write)
    const { entries, truncateAfter } = write
    if (truncateAfter !== undefined) {
      kept = Math.min(kept, truncateAfter)
      added = added.filter(({ first }) => first <= truncateAfter)
        .map((each) => Entries.slice(each, each.first, Math.min(truncateAfter, Entries.last(each))))
    }
    if (entries !== undefined) added = [...added, entries]
  }
  return { recovered, kept, added }
}

const write = (storage: OpenStorage, writes: ReadonlyArray<StorageWrite>): Effect.Effect<void, StorageError> =>
  Effect.gen(function*() {
    const { database, isIntact, snapshots, state: before } = storage
    const { added, kept, recovered } = applyAll(before.recovered, writes)
    const statements: Array<Statement> = []
    if (kept < before.recovered.log.last || !isIntact) statements.push(Tables.dropEntriesAfter(kept))
    for (const entries of added) statements.push(...Tables.addEntries(entries))
    let current: Current | undefined
    for (const { chunk, snapshot } of writes) {
      if (chunk !== undefined) statements.push(...snapshots.receive(chunk))
      if (snapshot === undefined) continue
      const prepared = snapshots.prepareCurrent(snapshot)
      if (prepared === undefined) {
        const detail = `the snapshot at ${snapshot.index} was neither taken nor received`
        return yield* corruptRow(database, "blocks", undefined, detail)
      }
      statements.push(...prepared.rest)
      current = prepared
    }
    const damaged = writes.some(({ isRepaired }) => isRepaired === true) ? undefined : before.damaged
    const { number, since } = current === undefined
      ? before
      : { number: current.number, since: yield* Clock.currentTimeMillis }
    const state: State = { recovered, damaged, number, since }
    const isMoved = recovered.log.boundary !== before.recovered.log.boundary || current !== undefined
    if (isMoved || damaged !== before.damaged || !isIntact) statements.push(MetadataRows.beginning(state))
    const version = Tables.versions.at(FileVersions.levelOf(recovered))
    if (version > storage.version) statements.push(Tables.putVersion(version))
    storage.isRemoving = isMoved || kept < before.recovered.log.last
    if (storage.isRemoving) storage.removals++
    yield* database.run("write", [...statements, MetadataRows.progress(state)])
    storage.isRemoving = false
    storage.state = state
    storage.version = Math.max(version, storage.version)
    storage.isIntact = true
    if (current !== undefined) snapshots.makeCurrent(current)
    if (isMoved || writes.some(({ chunk }) => chunk?.offset === 0)) yield* removeUnused(storage)
  })

/** Deletes unused rows in small transactions, because a large one would stall log writes. */
const sweep = ({ database, snapshots, state, sweeping }: OpenStorage): Effect.Effect<void, StorageError> => {
  const sweepBatch = Effect.suspend(() =>
    database.run("sweep", [
      Tables.sweepEntries(state.recovered.log.boundary.index),
      Tables.sweepBlocks(snapshots.numbers)
    ])
  )
  return sweepBatch.pipe(
    Effect.repeat({ while: (deleted) => deleted.some((rows) => rows.length > 0) }),
    sweeping.withPermit,
    Effect.asVoid
  )
}

/**
 * Sweeps in the background. If the storage closes first, the next `open` resumes the work. A failure is ignored,
 * because the next write reports the same error.
 */
const removeUnused = (storage: OpenStorage): Effect.Effect<void> =>
  sweep(storage).pipe(Effect.ignore, Effect.forkIn(storage.scope), Effect.asVoid)

const read = Effect.fnUntraced(function*(storage: OpenStorage, from: Index, to: Index, maxBytes: number) {
  const { removals, database, isRemoving, state } = storage
  const { boundary, last } = state.recovered.log
  const unavailable = failed("read", database.path, new Error(`entries ${from} to ${to} are not all in the log`))
  if (from <= boundary.index || from > to || to > last) return yield* unavailable
  // A row may still store entries that were truncated from the log. Their bytes count towards the limit, so the read
  // may have to be repeated with a higher limit.
  for (let limit = maxBytes, before = 0;; limit = 2 * limit + Tables.slabBytes) {
    const [rows = []] = yield* database.run("read", [Tables.findEntries(from, to, limit)])
    const entries = entriesOf(rows, from, to)
    if (entries === undefined) {
      // Do not report corruption if a concurrent write may have removed the entries.
      if (isRemoving || storage.removals > removals) return yield* unavailable
      return yield* corruptRow(database, "entries", rows[0], `entries starting at ${from} are corrupt`)
    }
    const isEnough = Entries.last(entries) === to || entries.bytes.length > maxBytes || rows.length === before
    if (isEnough) return Entries.within(entries, maxBytes)
    before = rows.length
  }
})

/** Concatenates the entries of consecutive rows. Undefined if a row is corrupt or missing. */
export const entriesOf = (rows: ReadonlyArray<Row>, from: Index, to: Index): Entries.Entries | undefined => {
  const slabs: Array<Entries.Entries> = []
  let next = from
  for (const row of rows) {
    const slab = OpenDatabase.entriesFrom(row, next, to)
    if (slab === undefined) return undefined
    slabs.push(slab)
    next = Entries.last(slab) + 1
  }
  const [head, ...rest] = slabs
  return head && Entries.concat([head, ...rest])
}
