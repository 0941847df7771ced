/** Recovers the log from its files, up to the end or to the first damage. Changes nothing. */
import { Log, type State } from "effect-raft/engine"
import * as Recovery from "effect-raft/Recovery"
import { Corrupt, type Damaged } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { BufferedReader } from "../disk/bufferedReader.ts"
import { failed } from "../disk/file.ts"
import { LogIndex } from "./logIndex.ts"
import * as LogScan from "./logScan.ts"
import * as Segment from "./segment.ts"
import type * as WalRecord from "./walRecord.ts"

export interface Options {
  readonly maxRecordBytes: number
  readonly scanBytes: number
}

/** The recovered log. */
export interface RecoveredLog {
  readonly index: LogIndex
  readonly recovered: State.Recovered
  /** The last file that was read, and its sound part. */
  readonly segment: Segment.Segment
  readonly sound: LogScan.Scanned
  /** The files behind the damaged one, oldest first. */
  readonly behind: ReadonlyArray<Segment.Segment>
}

/** The state after the records that were read so far. */
interface Reading {
  readonly index: LogIndex
  recovered: State.Recovered
}

/** Reads all files of the log. `segments` are in order, oldest first. */
export const recover = Effect.fnUntraced(function*(options: Options, segments: ReadonlyArray<Segment.Segment>) {
  yield* assertOneDisk(segments)
  const reading: Reading = { index: new LogIndex(), recovered: Recovery.fresh }
  let scanned: LogScan.Scanned | undefined
  let last = 0
  for (const [place, segment] of segments.entries()) {
    const { file, sequence } = segment
    if (scanned !== undefined && scanned.nextSequence !== sequence) {
      const detail =
        `the file begins with record ${sequence} instead of record ${scanned.nextSequence}: a file is missing`
      return yield* LogScan.corrupt(file.path, 0, detail)
    }
    last = place
    scanned = yield* LogScan.scan({
      ...(yield* scanOptions(segment, options)),
      isLast: place === segments.length - 1,
      visit: (body, offset, size) => visit(reading, segment, place === 0, body, offset, size)
    })
    if (scanned.damage !== undefined) break
  }
  const { index, recovered: { log } } = reading
  const path = segments[0]?.file.path ?? ""
  if (log.last > log.boundary.index && index.first > log.boundary.index + 1) {
    const gone = `entries ${log.boundary.index + 1} to ${Math.min(index.first - 1, log.last)}`
    return yield* LogScan.corrupt(path, 0, `${gone} are in no file: an earlier file is missing`)
  }
  const segment = segments[last]
  if (segment === undefined || scanned === undefined) return yield* failed("open", path, new Error("there is no log"))
  const found: RecoveredLog = { ...reading, segment, sound: scanned, behind: segments.slice(last + 1) }
  return found
})

/** The options for reading one file. */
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

/** Refuses a file of the same node that comes from another disk. */
const assertOneDisk = Effect.fnUntraced(function*([oldest, ...others]: ReadonlyArray<Segment.Segment>) {
  const incarnation = oldest?.header.identity.incarnation
  for (const { file, header } of others) {
    const found = header.identity.incarnation
    if (found === incarnation) continue
    const detail = `the file belongs to incarnation ${found} of the node, and the files before it to ${incarnation}`
    return yield* LogScan.corrupt(file.path, 0, detail)
  }
})

/** Applies a record. Returns why it does not fit, if it does not. */
const visit = (
  reading: Reading,
  segment: Segment.Segment,
  isOldest: boolean,
  body: WalRecord.Body,
  offset: number,
  size: number
): string | undefined => {
  const isFirst = offset === segment.header.size
  if (body._tag === "Checkpoint") {
    if (!isFirst) return "a checkpoint stands where none belongs"
    if (!isOldest && !isSame(reading.recovered, body.recovered)) {
      return "its checkpoint contradicts what stands before it"
    }
    if (isOldest) reading.recovered = body.recovered
    return undefined
  }
  if (isFirst && Segment.checkpointsAt(segment.sequence) > 0) return "the file does not begin with a checkpoint"
  const misfit = Recovery.misfit(reading.recovered, body.write)
  if (misfit !== undefined) return misfit
  reading.recovered = Recovery.after(reading.recovered, body.write)
  reading.index.apply(body.write, segment.sequence, offset, size)
  return undefined
}

const isSame = (left: State.Recovered, right: State.Recovered): boolean =>
  left.hardState.term === right.hardState.term && left.hardState.votedFor === right.hardState.votedFor
  && left.log.last === right.log.last && Log.lastTerm(left.log) === Log.lastTerm(right.log)
  && left.log.boundary.index === right.log.boundary.index && left.snapshot?.index === right.snapshot?.index

/**
 * Returns how far the node had come, from the records behind the damage and from an earlier note. Refuses the log if
 * neither tells.
 */
export const damageIn = Effect.fnUntraced(function*(
  { behind, recovered, segment, sound: { damage, end } }: RecoveredLog,
  noted: Damaged | undefined,
  options: Options
) {
  if (damage === undefined) return noted
  let { reach } = damage
  for (const each of behind) reach = (yield* LogScan.lastReach(yield* scanOptions(each, options))) ?? reach
  // It is unknown how much is missing, or the records behind the damage come from an earlier time.
  if (reach === undefined || reach.term < recovered.hardState.term) {
    return yield* LogScan.corrupt(segment.file.path, end, damage.detail)
  }
  const found = new Corrupt({ path: segment.file.path, offset: end, detail: damage.detail })
  const damaged: Damaged = { ...Recovery.farther(noted, reach), found }
  return damaged
})
