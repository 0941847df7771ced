/**
 * An open log: what is durable in it, and how it grows.
 *
 * The session's state changes only after a write is durable. Until then readers see the old state. Bytes in a log file
 * are never overwritten, so entries that are being read stay where they are.
 */
import type { LogPosition, State } from "effect-raft/engine"
import * as Recovery from "effect-raft/Recovery"
import {
  type Damaged,
  type Identity,
  type Loaded,
  StorageError,
  type StorageWrite,
  type WriteOptions
} from "effect-raft/Storage"
import { Clock } from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import { Disk } from "../disk/disk.ts"
import { failed } from "../disk/file.ts"
import * as SnapshotNames from "../snapshots/snapshotNames.ts"
import * as SnapshotStore from "../snapshots/snapshotStore.ts"
import * as CorruptionMarker from "./corruptionMarker.ts"
import * as EntryReader from "./entryReader.ts"
import * as FsyncPolicy from "./fsyncPolicy.ts"
import * as LogRecovery from "./logRecovery.ts"
import * as Segment from "./segment.ts"
import * as WriteBatch from "./writeBatch.ts"

type Index = LogPosition.Index

export interface WriteAheadLog extends WriteBatch.Tail {
  readonly options: Options
  readonly disk: Disk
  readonly identity: Identity
  readonly syncPolicy: FsyncPolicy.FsyncPolicy
  readonly snapshots: SnapshotStore.SnapshotStore
  /** The scope of all open files. */
  readonly scope: Scope.Scope
  /** The log files, oldest first. Records are appended to the last one. */
  readonly segments: Array<Segment.Segment>
  /** Lost data that no write has declared repaired yet. */
  damaged: Damaged | undefined
  /** Set while the damaged part of the log is still on the disk. The first write removes it. */
  damagedLog: LogRecovery.RecoveredLog | undefined
}

export interface Options extends SnapshotStore.Options, FsyncPolicy.Options {
  readonly maxRecordBytes: number
  readonly scanBytes: number
  readonly segmentBytes: number
}

/** Opens the log and recovers what earlier sessions made durable. */
export const open = Effect.fnUntraced(function*(options: Options, identity: Identity) {
  const { directory } = options
  const disk = yield* Disk
  const found = yield* Segment.sequences(directory)
  if (found.length === 0) {
    yield* SnapshotNames.assertNone(directory)
    yield* Segment.create(directory, identity, 1, Recovery.fresh)
  }
  const segments: Array<Segment.Segment> = []
  for (const sequence of found.length === 0 ? [1] : found) {
    segments.push(yield* Segment.open(directory, sequence, identity))
  }
  const there = yield* LogRecovery.recover(options, segments)
  const { behind, index, segment, sound } = there
  const { header: { identity: owner, seed } } = segment
  const damaged = yield* LogRecovery.damageIn(there, yield* CorruptionMarker.read(directory, seed), options)
  const recovered = damaged === undefined ? there.recovered : Recovery.damaged(there.recovered, damaged)
  const snapshots = yield* SnapshotStore.open(options, seed, recovered.snapshot)
  const session: WriteAheadLog = {
    options,
    disk,
    identity: owner,
    index,
    syncPolicy: new FsyncPolicy.FsyncPolicy(yield* Clock, options),
    snapshots,
    scope: yield* Scope.Scope,
    segments: segments.filter((each) => !behind.includes(each)),
    recovered,
    damaged,
    damagedLog: sound.damage === undefined ? undefined : there,
    end: sound.end,
    reserved: sound.end,
    nextSequence: sound.nextSequence
  }
  // All checks are done. Only from here on does anything change on the disk. A damaged log stays as it is.
  if (session.damagedLog !== undefined) return session
  yield* Segment.makeDurable(segment, sound, options.scanBytes)
  // A crash may have happened after the file was created and before its name was durable.
  yield* disk.syncDirectory(directory)
  yield* snapshots.removeLeftovers
  yield* retireCovered(session)
  yield* Segment.removeDrafts(directory)
  yield* prepareForWrites(session, there.recovered)
  return session
})

export const loaded = ({ damaged, identity: { incarnation }, recovered }: WriteAheadLog): Loaded => ({
  ...recovered,
  incarnation,
  ...(damaged && { damaged })
})

/** Writes the term that follows from damage, if the log has an earlier one. */
const prepareForWrites = Effect.fnUntraced(function*(session: WriteAheadLog, known: State.Recovered) {
  const { hardState } = session.recovered
  if (known.hardState.term >= hardState.term) return
  yield* appendBatch(session, [{ hardState, truncateAfter: undefined, entries: undefined, boundary: undefined }])
})

/**
 * Removes the damaged part of the log and everything behind it. Before that it writes a note of the damage, so that a
 * crash at any point loses no information about it.
 */
const cutDamage = Effect.fnUntraced(function*(session: WriteAheadLog, lost: LogRecovery.RecoveredLog) {
  const { behind, recovered: known, segment, sound } = lost
  const { damaged, options: { directory, scanBytes } } = session
  const disk = yield* Disk
  if (damaged !== undefined) yield* CorruptionMarker.write(directory, segment.header.seed, damaged)
  for (const each of behind) {
    yield* disk.remove(each.file.path)
    yield* disk.syncDirectory(directory)
    yield* Segment.close(each)
  }
  yield* Segment.makeDurable(segment, { ...sound, torn: true }, scanBytes)
  session.damagedLog = undefined
  yield* prepareForWrites(session, known)
})

/** Whether to begin the next file. A file that contains only its header and checkpoint is never full. */
const isFull = ({ end, nextSequence, options, segments }: WriteAheadLog): boolean => {
  if (end < options.segmentBytes) return false
  const sequence = segments.at(-1)?.sequence ?? 0
  return nextSequence > sequence + Segment.checkpointsAt(sequence)
}

/**
 * A complete file ends with its last record: this removes the zeros behind it. Direct writes leave some in any case.
 */
const truncateLastFile = ({ end, reserved, segments }: WriteAheadLog): Effect.Effect<void, StorageError> => {
  const file = segments.at(-1)?.file
  return file === undefined || (reserved === end && file.onEventLoop?.direct === undefined)
    ? Effect.void
    : Effect.andThen(file.truncate(end), file.sync)
}

/** Begins the next log file. Everything in the files before it is durable. Its version is never lower than theirs. */
const beginNextFile = Effect.fnUntraced(function*(session: WriteAheadLog, recovered: State.Recovered, version = 0) {
  const { identity, nextSequence, options, segments } = session
  yield* truncateLastFile(session)
  const current = segments.at(-1)?.header.version ?? 0
  // An empty file has the same name as the new one, which replaces it.
  const replaced = segments.at(-1)?.sequence === nextSequence ? segments.pop() : undefined
  const end = yield* Segment.create(options.directory, identity, nextSequence, recovered, Math.max(current, version))
  segments.push(yield* Scope.provide(Segment.open(options.directory, nextSequence, identity), session.scope))
  if (replaced !== undefined) yield* Segment.close(replaced)
  session.end = end
  session.reserved = end
  session.nextSequence = nextSequence + Segment.checkpointsAt(nextSequence)
})

/**
 * Deletes the oldest files as long as a snapshot covers all their entries. The last file stays. Each deletion is
 * durable before the next one, because a crash must not leave a gap. If a deletion fails, the session tries it again
 * later.
 */
const retireCovered = Effect.fnUntraced(function*({ index, segments }: WriteAheadLog) {
  const oldest = index.oldestSegment ?? Number.POSITIVE_INFINITY
  for (let first = segments[0]; first !== undefined && segments.length > 1; first = segments[0]) {
    if (first.sequence >= oldest || !(yield* Segment.remove(first))) return
    segments.shift()
  }
})

/** Whether the write contains only a term, a vote and entries. */
const isPlain = ({ boundary, chunk, isRepaired, snapshot }: StorageWrite): boolean =>
  boundary === undefined && chunk === undefined && snapshot === undefined && isRepaired !== true

/**
 * Appends the writes as one batch: one record each, one sync, and usually one system call. It begins at once and
 * returns the rest of the work. `Effect.void` means that the writes are durable.
 */
export const append = (
  session: WriteAheadLog,
  writes: ReadonlyArray<StorageWrite>,
  { inBackground }: WriteOptions = {}
): Effect.Effect<void, StorageError> =>
  session.damagedLog === undefined && !isFull(session) && writes.every(isPlain)
    ? appendBatch(session, writes, inBackground)
    : Effect.provideService(appendAny(session, writes), Disk, session.disk)

/** A snapshot must be complete and durable before a record names it. */
const prepareSnapshots = Effect.fnUntraced(function*(
  snapshots: SnapshotStore.SnapshotStore,
  writes: ReadonlyArray<StorageWrite>
) {
  for (const { chunk, snapshot } of writes) {
    if (chunk !== undefined) yield* snapshots.receive(chunk)
    if (snapshot !== undefined) yield* snapshots.prepare(snapshot)
  }
})

/** Appends any writes to any log. It first removes damage and begins the next file if necessary. */
const appendAny = Effect.fnUntraced(function*(session: WriteAheadLog, writes: ReadonlyArray<StorageWrite>) {
  const { options: { directory }, snapshots } = session
  if (session.damagedLog !== undefined) yield* cutDamage(session, session.damagedLog)
  if (isFull(session)) yield* beginNextFile(session, session.recovered)
  yield* appendBatch(session, writes, false, prepareSnapshots(snapshots, writes))
  if (writes.some(({ boundary, snapshot }) => boundary !== undefined || snapshot !== undefined)) {
    if (session.recovered.snapshot !== undefined) yield* snapshots.makeCurrent(session.recovered.snapshot)
    yield* retireCovered(session)
  }
  if (session.damaged === undefined || !writes.some(({ isRepaired }) => isRepaired === true)) return
  yield* CorruptionMarker.remove(directory)
  session.damaged = undefined
})

/** Runs `preparing` after it has checked that the writes fit the log. */
const appendBatch = (
  session: WriteAheadLog,
  writes: ReadonlyArray<StorageWrite>,
  inBackground?: boolean,
  preparing?: Effect.Effect<void, StorageError>
): Effect.Effect<void, StorageError> => {
  const segment = session.segments[session.segments.length - 1]
  if (segment === undefined) return Effect.fail(failed("use", session.options.directory, new Error("there is no log")))
  const batch = WriteBatch.encode(session, segment, writes)
  if (batch instanceof StorageError) return Effect.fail(batch)
  if (batch.version > segment.header.version) {
    // Programs that cannot read a membership with a format refuse the new file, and so change nothing.
    const beginning = Effect.provideService(
      beginNextFile(session, session.recovered, batch.version),
      Disk,
      session.disk
    )
    return Effect.flatMap(beginning, () => appendBatch(session, writes, inBackground, preparing))
  }
  const appending = () => {
    const left = session.syncPolicy.append(segment.file, batch, session.end, inBackground)
    if (left !== undefined) return Effect.map(left, () => WriteBatch.recordDurable(session, segment, writes, batch))
    WriteBatch.recordDurable(session, segment, writes, batch)
    return Effect.void
  }
  return preparing === undefined ? appending() : Effect.flatMap(preparing, appending)
}

/** Reads entries from the disk. */
export const read = (session: WriteAheadLog, from: Index, to: Index, maxBytes: number) => {
  const { options: { directory }, recovered: { log: { boundary, last } } } = session
  if (from > boundary.index && from <= to && to <= last) {
    return EntryReader.read(session, directory, from, to, maxBytes)
  }
  const there = `${boundary.index + 1} to ${last} are`
  return Effect.fail(failed("read", directory, new Error(`entries ${from} to ${to} are not there: ${there}`)))
}
