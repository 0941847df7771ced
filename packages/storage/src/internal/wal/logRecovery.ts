/** WAL recovery: replays the segments up to the end of the log or the first corruption. Changes nothing. */
import { Log, type State } from "effect-raft/engine"
import * as Recovery from "effect-raft/Recovery"
import { Corrupt, type Damaged, type StorageWrite } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { BufferedReader } from "../disk/bufferedReader.ts"
import { corrupt, failed } from "../disk/file.ts"
import type { Marker } from "./corruptionMarker.ts"
import { LogIndex } from "./logIndex.ts"
import * as LogScan from "./logScan.ts"
import * as Segment from "./segment.ts"
import type * as WalRecord from "./walRecord.ts"

export interface Options {
  readonly maxRecordBytes: number
  readonly scanBytes: number
}

export interface RecoveredLog {
  readonly index: LogIndex
  /** The state after the intact records and `snapshotWrite`. */
  readonly recovered: State.Recovered
  /** The state after the intact records only. */
  readonly stored: State.Recovered
  /**
   * A write that references the latest snapshot again, because the original record is after the corruption. This write
   * must be appended before any other.
   */
  readonly snapshotWrite: StorageWrite | undefined
  /** The last segment that was read, and its intact part. */
  readonly segment: Segment.Segment
  readonly intact: LogScan.Scanned
  /** The segments after the corrupt one, oldest first. */
  readonly laterSegments: ReadonlyArray<Segment.Segment>
}

/** The state after the records replayed so far. */
interface Replay {
  readonly index: LogIndex
  recovered: State.Recovered
}

/** Replays all segments. `segments` must be sorted oldest first. */
export const recover = Effect.fnUntraced(
  function*(options: Options, segments: ReadonlyArray<Segment.Segment>, marker?: Marker) {
    yield* assertOneDisk(segments)
    const replay: Replay = { index: new LogIndex(), recovered: Recovery.fresh }
    let scanned: LogScan.Scanned | undefined
    let last = 0
    for (const [position, segment] of segments.entries()) {
      const { file, sequence } = segment
      if (scanned !== undefined && scanned.nextSequence !== sequence) {
        const detail =
          `the segment starts at record ${sequence} instead of record ${scanned.nextSequence}: a segment is missing`
        return yield* corrupt(file.path, 0, detail)
      }
      last = position
      scanned = yield* LogScan.scan({
        ...(yield* scanOptions(segment, options)),
        isLast: position === segments.length - 1,
        visit: (body, offset, size) => visit(replay, segment, position === 0, body, offset, size)
      })
      if (scanned.damage !== undefined) break
    }
    const path = segments[0]?.file.path ?? ""
    const segment = segments[last]
    if (segment === undefined || scanned === undefined) {
      return yield* failed("open", path, new Error("the log has no segments"))
    }
    const { index, recovered: stored } = replay
    const snapshot = marker?.snapshot ??
      (scanned.damage && ((yield* snapshotAfter(scanned, segments.slice(last), options)) ?? stored.snapshot))
    const snapshotWrite = snapshot && resumeFrom(snapshot, replay)
    if (snapshotWrite !== undefined) {
      replay.recovered = Recovery.after(stored, snapshotWrite)
      index.apply(snapshotWrite, segment.sequence, scanned.end, 0)
    }
    if (hasGap(replay)) {
      const { log } = replay.recovered
      const missing = `entries ${log.boundary.index + 1} to ${Math.min(index.first - 1, log.last)}`
      return yield* corrupt(path, 0, `${missing} are not in any segment: an earlier segment is missing`)
    }
    const found: RecoveredLog = {
      ...replay,
      stored,
      snapshotWrite,
      segment,
      intact: scanned,
      laterSegments: segments.slice(last + 1)
    }
    return found
  }
)

/** Whether the log's first entries are in no segment. */
const hasGap = ({ index, recovered: { log } }: Replay): boolean =>
  log.last > log.boundary.index && index.first > log.boundary.index + 1

/** Returns the last snapshot that is referenced after the corruption. `segments` starts with the corrupt segment. */
const snapshotAfter = Effect.fnUntraced(function*(
  { end, nextSequence }: LogScan.Scanned,
  segments: ReadonlyArray<Segment.Segment>,
  options: Options
) {
  for (const segment of segments.toReversed()) {
    const scan = { ...(yield* scanOptions(segment, options)), sequence: Math.max(segment.sequence, nextSequence) }
    const snapshot = yield* LogScan.lastSnapshot(scan, segment === segments[0] ? end : scan.start)
    if (snapshot !== undefined) return snapshot
  }
  return undefined
})

/**
 * Returns the write that makes a corrupt log resume from the node's latest snapshot, if such a write is needed. The
 * node may already have deleted the previous snapshot and the oldest segments. As when a follower installs a snapshot,
 * the entries after the snapshot are kept only if the log has the snapshot's last entry.
 */
const resumeFrom = (snapshot: Log.Snapshot, replay: Replay): StorageWrite | undefined => {
  const { log, snapshot: previous } = replay.recovered
  if (previous !== undefined && Log.isSameSnapshot(previous, snapshot) && !hasGap(replay)) return undefined
  const { index, membership, term } = snapshot
  const isInLog = Log.holds(log, snapshot)
  const write: StorageWrite = {
    hardState: undefined,
    truncateAfter: isInLog ? undefined : log.boundary.index,
    entries: undefined,
    boundary: isInLog && !hasGap(replay) ? undefined : Log.keepOrigin(log, { index, term, membership }),
    snapshot
  }
  return Recovery.misfit(replay.recovered, write) === undefined ? write : undefined
}

const scanOptions = Effect.fnUntraced(function*(
  { file, header, sequence }: Segment.Segment,
  { maxRecordBytes, scanBytes }: Options
) {
  const options: LogScan.Options = {
    window: new BufferedReader(file, yield* file.size, scanBytes),
    seed: header.seed,
    sequence,
    isLast: false,
    hasCheckpoint: Segment.checkpointsAt(sequence) > 0,
    start: header.size,
    maxRecordBytes,
    visit: () => undefined
  }
  return options
})

/** Fails unless all segments have the same disk ID (`incarnation`). */
const assertOneDisk = Effect.fnUntraced(function*([oldest, ...others]: ReadonlyArray<Segment.Segment>) {
  const incarnation = oldest?.header.identity.incarnation
  for (const { file, header } of others) {
    const found = header.identity.incarnation
    if (found === incarnation) continue
    const detail = `the segment has disk ID ${found}, but earlier segments have ${incarnation}`
    return yield* corrupt(file.path, 0, detail)
  }
})

/** Applies a record. Returns an error message if it is inconsistent with the log. */
const visit = (
  replay: Replay,
  segment: Segment.Segment,
  isOldest: boolean,
  body: WalRecord.Body,
  offset: number,
  size: number
): string | undefined => {
  const isFirst = offset === segment.header.size
  if (body._tag === "Checkpoint") {
    if (!isFirst) return "it is a checkpoint in the middle of a segment"
    if (!isOldest && !isSame(replay.recovered, body.recovered)) {
      return "its checkpoint contradicts the preceding records"
    }
    if (isOldest) replay.recovered = body.recovered
    return undefined
  }
  if (isFirst && Segment.checkpointsAt(segment.sequence) > 0) return "the segment does not start with a checkpoint"
  const inconsistency = Recovery.misfit(replay.recovered, body.write)
  if (inconsistency !== undefined) return inconsistency
  replay.recovered = Recovery.after(replay.recovered, body.write)
  replay.index.apply(body.write, segment.sequence, offset, size)
  return undefined
}

const isSame = (left: State.Recovered, right: State.Recovered): boolean =>
  left.hardState.term === right.hardState.term && left.hardState.votedFor === right.hardState.votedFor
  && left.log.last === right.log.last && Log.lastTerm(left.log) === Log.lastTerm(right.log)
  && left.log.boundary.index === right.log.boundary.index && left.snapshot?.index === right.snapshot?.index

/**
 * Determines how much was lost, using the records after the corruption and any earlier corruption marker. Fails
 * if the extent is unknown.
 */
export const damageIn = Effect.fnUntraced(function*(
  { laterSegments, recovered, segment, intact: { damage, end } }: RecoveredLog,
  marker: Damaged | undefined,
  options: Options
) {
  if (damage === undefined) {
    return marker && { term: marker.term, last: marker.last, lastTerm: marker.lastTerm, found: marker.found }
  }
  let { reach } = damage
  for (const each of laterSegments) reach = (yield* LogScan.lastReach(yield* scanOptions(each, options))) ?? reach
  // Fail if the extent of the loss is unknown: the records after the corruption are missing or from an older term.
  if (reach === undefined || reach.term < recovered.hardState.term) {
    return yield* corrupt(segment.file.path, end, damage.detail)
  }
  const found = new Corrupt({ path: segment.file.path, offset: end, detail: damage.detail })
  const damaged: Damaged = { ...Recovery.farther(marker, reach), found }
  return damaged
})
