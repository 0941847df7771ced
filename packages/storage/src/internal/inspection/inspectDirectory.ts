/** Inspects a directory of `FileStorage`. Changes nothing and ignores the lock. */
import * as Recovery from "effect-raft/Recovery"
import type { Identity, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { basename } from "node:path"
import { Disk } from "../disk/disk.ts"
import { blockSize } from "../snapshots/snapshotFile.ts"
import * as SnapshotNames from "../snapshots/snapshotNames.ts"
import * as SnapshotStore from "../snapshots/snapshotStore.ts"
import * as CorruptionMarker from "../wal/corruptionMarker.ts"
import * as LogRecovery from "../wal/logRecovery.ts"
import * as Segment from "../wal/segment.ts"
import { collectDamage, type Inspect, type InspectionResult, type LogFile, nothing } from "./inspectionResult.ts"

/** The largest values that `FileStorage` accepts, because the node's own options are unknown. */
const options: LogRecovery.Options = { maxRecordBytes: 1024 * 1024 * 1024, scanBytes: 1024 * 1024 }

/** Options that matter only for writing snapshots. */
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
  const refusals: Array<StorageError> = []
  const note = collectDamage(refusals)
  const sequences = yield* Segment.sequences(directory)
  if (sequences.length === 0) {
    yield* note(SnapshotNames.assertNone(directory))
    return refusals.length === 0 ? undefined : { ...nothing, refusals } satisfies InspectionResult
  }
  const opened: Array<Segment.Segment | undefined> = []
  for (const sequence of sequences) {
    const owner: Identity | undefined = opened.find((each) => each !== undefined)?.header.identity
    opened.push(yield* note(Segment.open(directory, sequence, owner)))
  }
  const header = opened.find((each) => each !== undefined)?.header
  if (header === undefined) return { ...nothing, refusals } satisfies InspectionResult
  const { identity: owner, seed } = header
  const unknown = opened.indexOf(undefined)
  const segments = opened.slice(0, unknown < 0 ? undefined : unknown).filter((each) => each !== undefined)

  let log: LogRecovery.RecoveredLog | undefined
  for (let followed = segments; log === undefined && followed.length > 0;) {
    log = yield* note(LogRecovery.recover(options, followed))
    // The log is sound up to the file that was refused.
    const broken = refusals.at(-1)?.reason.path
    if (log === undefined) followed = followed.slice(0, followed.findIndex(({ file }) => file.path === broken))
  }
  const noted = yield* note(CorruptionMarker.read(directory, seed))
  const lost = log && (yield* note(LogRecovery.damageIn(log, noted, options)))
  const sound = log?.recovered ?? Recovery.fresh
  const recovered = lost === undefined ? sound : Recovery.damaged(sound, lost)
  const snapshots = yield* note(SnapshotStore.open({ directory, ...unused }, seed, recovered.snapshot))
  const places: Places = log === undefined ? new Map() : placesIn(log)
  const files = yield* Effect.forEach(segments, (segment) => fileOf(segment, places))
  const isUnfinished = log?.sound.isUnfinished === true
  return {
    ...nothing,
    owner,
    files,
    recovered,
    lost,
    isUnfinished,
    snapshots,
    blockSize,
    refusals
  } satisfies InspectionResult
})

/** The entries of the log in each file, by the file's sequence. */
type Places = ReadonlyMap<number, { readonly first: number; readonly last: number }>

const fileOf = ({ file, header, sequence }: Segment.Segment, places: Places) =>
  Effect.map(file.size, (bytes): LogFile => ({
    name: basename(file.path),
    bytes,
    format: header.version,
    entries: places.get(sequence)
  }))

/** How many bytes of entries are looked up in the index at once. */
const pageBytes = 1024 * 1024

const placesIn = ({ index, recovered: { log: { boundary, last } } }: LogRecovery.RecoveredLog): Places => {
  const places = new Map<number, { readonly first: number; readonly last: number }>()
  for (let from = boundary.index + 1; from <= last;) {
    const rows = index.between(from, last, pageBytes)
    for (const row of rows) {
      places.set(row.segment, { first: places.get(row.segment)?.first ?? Math.max(row.first, from), last: row.last })
    }
    from = (rows.at(-1)?.last ?? last) + 1
  }
  return places
}
