/** Inspects a `FileStorage` directory. Read-only; ignores the lock. */
import * as Recovery from "effect-raft/Recovery"
import type { Identity, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { basename } from "node:path"
import * as AlarmFile from "../alarmFile.ts"
import * as ArchiveNames from "../archive/archiveNames.ts"
import { Disk } from "../disk/disk.ts"
import { blockSize } from "../snapshots/snapshotFile.ts"
import * as SnapshotNames from "../snapshots/snapshotNames.ts"
import * as SnapshotStore from "../snapshots/snapshotStore.ts"
import * as CorruptionMarker from "../wal/corruptionMarker.ts"
import * as EntryReader from "../wal/entryReader.ts"
import * as LogRecovery from "../wal/logRecovery.ts"
import * as Preallocation from "../wal/preallocation.ts"
import * as Segment from "../wal/segment.ts"
import { collectDamage, emptyResult, type Inspect, type InspectionResult, type LogFile } from "./inspectionResult.ts"
import * as OlderSnapshots from "./olderSnapshots.ts"

/** The node's own options are unknown, so accept the largest record size that `FileStorage` allows. */
const options: LogRecovery.Options = { maxRecordBytes: 1024 * 1024 * 1024, scanBytes: 1024 * 1024 }

/** Placeholders for the options that only affect writing snapshots. */
const unused = { syncBytes: 0, snapshotsKept: 1 }

/**
 * Reads the directory. Its files stay open until the scope closes. Returns undefined if there is neither a log nor a
 * snapshot.
 */
export const inspect: Inspect = Effect.fnUntraced(function*(directory) {
  const disk = yield* Disk
  return yield* Effect.provideService(read(directory), Disk, { ...disk, open: (path) => disk.open(path, "read") })
})

const read = Effect.fnUntraced(function*(directory: string) {
  const startupErrors: Array<StorageError> = []
  const collect = collectDamage(startupErrors)
  const sequences = yield* Segment.sequences(directory)
  const { stored: alarms } = yield* AlarmFile.open(directory)
  if (sequences.length === 0) {
    yield* collect(SnapshotNames.assertNone(directory))
    return startupErrors.length === 0 ? undefined : { ...emptyResult, alarms, startupErrors } satisfies InspectionResult
  }
  const opened: Array<Segment.Segment | undefined> = []
  for (const sequence of sequences) {
    const owner: Identity | undefined = opened.find((each) => each !== undefined)?.header.identity
    opened.push(yield* collect(Segment.open(directory, sequence, owner)))
  }
  const header = opened.find((each) => each !== undefined)?.header
  if (header === undefined) return { ...emptyResult, alarms, startupErrors } satisfies InspectionResult
  const { identity: owner, seed } = header
  const firstUnreadable = opened.indexOf(undefined)
  const segments = opened.slice(0, firstUnreadable < 0 ? undefined : firstUnreadable).filter((each) =>
    each !== undefined
  )

  const marker = yield* collect(CorruptionMarker.read(directory, seed))
  let log: LogRecovery.RecoveredLog | undefined
  for (let candidates = segments; log === undefined && candidates.length > 0;) {
    log = yield* collect(LogRecovery.recover(options, candidates, marker))
    // If recovery failed, retry with only the segments before the corrupt segment.
    const broken = startupErrors.at(-1)?.reason.path
    if (log === undefined) candidates = candidates.slice(0, candidates.findIndex(({ file }) => file.path === broken))
  }
  const lost = log && (yield* collect(LogRecovery.damageIn(log, marker, options)))
  const intact = log?.recovered ?? Recovery.fresh
  const recovered = lost === undefined ? intact : Recovery.damaged(intact, lost)
  const snapshots = yield* collect(SnapshotStore.open({ directory, ...unused }, seed, recovered.snapshot))
  const ranges: Ranges = log === undefined ? new Map() : rangesIn(log)
  const files = yield* Effect.forEach(segments, (segment) => fileOf(segment, ranges))
  const isUnfinished = log?.intact.isUnfinished === true
  const size = files.at(-1)?.bytes ?? 0
  return {
    ...emptyResult,
    owner,
    seed,
    alarms,
    files,
    recovered,
    lost,
    isUnfinished,
    isTrimmed: isUnfinished ? size % Preallocation.block !== 0 : size === log?.intact.end,
    snapshots,
    takenAt: snapshots?.retained().at(-1)?.takenAt,
    olderSnapshots: OlderSnapshots.open(yield* Disk, directory, seed, recovered.snapshot?.index ?? 0),
    verifyOlderSnapshots: OlderSnapshots.verify(yield* Disk, directory, seed, recovered.snapshot?.index ?? 0),
    read: log && readerOf({ index: log.index, segments }, directory),
    blockSize,
    archiveDirectory: ArchiveNames.inDirectory(directory),
    startupErrors
  } satisfies InspectionResult
})

const readerOf = (source: EntryReader.Source, directory: string): InspectionResult["read"] => (from, to, maxBytes) =>
  EntryReader.read(source, directory, from, to, maxBytes)

/** The range of log entries in each segment, keyed by the segment's sequence number. */
type Ranges = ReadonlyMap<number, { readonly first: number; readonly last: number }>

const fileOf = ({ file, header, sequence }: Segment.Segment, ranges: Ranges) =>
  Effect.map(file.size, (bytes): LogFile => ({
    name: basename(file.path),
    bytes,
    format: header.version,
    entries: ranges.get(sequence)
  }))

/** The number of entry bytes covered by each index lookup. */
const pageBytes = 1024 * 1024

const rangesIn = ({ index, recovered: { log: { boundary, last } } }: LogRecovery.RecoveredLog): Ranges => {
  const ranges = new Map<number, { readonly first: number; readonly last: number }>()
  for (let from = boundary.index + 1; from <= last;) {
    const rows = index.between(from, last, pageBytes)
    for (const row of rows) {
      ranges.set(row.segment, { first: ranges.get(row.segment)?.first ?? Math.max(row.first, from), last: row.last })
    }
    from = (rows.at(-1)?.last ?? last) + 1
  }
  return ranges
}
