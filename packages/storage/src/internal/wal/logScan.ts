/**
 * Scans a WAL segment record by record, and distinguishes a torn write from corruption.
 *
 * Only the last segment can end in a torn write, because a segment is complete before the next one starts. A checkpoint
 * (a segment's first record) is never torn, because it is durable before the file gets its final name.
 *
 * Preallocated zeros may follow the last record. A crash can also leave a partial record at the end. It can even leave
 * an invalid record before intact records of the same batch, because a disk may write sectors in any order. These
 * records were never acknowledged, so they are removed.
 *
 * Anything else is corruption of durable data, because a batch starts only after the previous one is durable. Examples
 * are an invalid record before a record of a later batch, a wrong sequence number, and inconsistent contents with a
 * valid checksum. Removing such records could remove committed entries.
 *
 * Each record stores the node's term and last log position (`reach`). An intact record after the corruption therefore
 * shows how much was lost, and the leader can repair the node. If the extent of the loss is unknown, the node cannot
 * start.
 *
 * An inspection may scan while the node writes. The scan can then see a half-written record, and later find the next
 * batch. By that time the record is complete, so the scan rereads it before reporting corruption.
 *
 * `TornWrite` decides whether an invalid last batch is corrupt or torn. Ambiguous cases count as torn.
 */
import type { Log } from "effect-raft/engine"
import * as Recovery from "effect-raft/Recovery"
import * as Effect from "effect/Effect"
import type { BufferedReader } from "../disk/bufferedReader.ts"
import { corrupt } from "../disk/file.ts"
import * as TornWrite from "./tornWrite.ts"
import * as WalRecord from "./walRecord.ts"

export interface IntactRecord {
  readonly header: WalRecord.Header
  readonly offset: number
  /** The size in bytes, including the header. */
  readonly size: number
  readonly body: Buffer
}

export interface Options {
  readonly window: BufferedReader
  readonly seed: number
  /** The sequence number of the first record. */
  readonly sequence: number
  /** Whether this is the last segment, which may end in a torn write. */
  readonly isLast: boolean
  /** Whether the first record is a checkpoint. */
  readonly hasCheckpoint: boolean
  /** The offset of the first record. */
  readonly start: number
  readonly maxRecordBytes: number
  /** Called with each body in order. Returns an error message for an inconsistent record. Must not retain payloads. */
  readonly visit: (body: WalRecord.Body, offset: number, size: number) => string | undefined
}

export interface Scanned {
  /** The offset of the next record. */
  readonly end: number
  readonly nextSequence: number
  /** The offset of the last batch. Everything before it was durable when that batch was written. */
  readonly lastBatch: number
  /** Whether there are bytes after `end` that must be truncated. */
  readonly torn: boolean
  /** Whether those bytes are a torn write rather than only preallocated zeros. */
  readonly isUnfinished: boolean
  /** The corruption at `end`, if durable data was lost. */
  readonly damage?: Damage
}

export interface Damage {
  readonly detail: string
  /** The term and log position at the segment's last intact record. Undefined if there is none. */
  readonly reach: Recovery.Reach | undefined
}

export const scan = Effect.fnUntraced(function*(options: Options) {
  const { hasCheckpoint, start, visit, window } = options
  const corruptHere = (detail: string) => corrupt(window.file.path, end, detail)
  let end = start
  let { sequence } = options
  let position = 0
  let lastBatch = start
  if (hasCheckpoint && window.size <= start) return yield* corruptHere("the segment ends before its checkpoint")
  while (end < window.size) {
    const found = bufferedRecordAt(options, end) ?? (yield* recordAt(options, end))
    if (typeof found === "string") {
      if (isCheckpoint(options, end)) return yield* corruptHere(`${found}, and the record is a checkpoint`)
      const written = yield* TornWrite.lastWritten(window, end)
      const isPreallocated = options.isLast && written === end
      const damage = isPreallocated ? undefined : yield* damageAt(options, end, sequence, found, written)
      if (damage !== undefined && (yield* isWrittenSince(options, end))) continue
      return {
        end,
        nextSequence: sequence,
        lastBatch,
        torn: damage === undefined,
        isUnfinished: !isPreallocated && damage === undefined,
        ...(damage && { damage })
      } satisfies Scanned
    }
    const { header } = found
    if (header.sequence !== sequence) {
      return yield* corruptHere(`found record ${header.sequence} where record ${sequence} was expected`)
    }
    if (header.batchPosition !== 0 && header.batchPosition !== position) {
      return yield* corruptHere(`record ${sequence} has the wrong position in its batch`)
    }
    const body = WalRecord.decodeBody(found.body)
    const inconsistency = body === undefined ? "its body is invalid" : visit(body, end, found.size)
    if (inconsistency !== undefined) {
      return yield* corruptHere(`record ${sequence} has a valid checksum, but ${inconsistency}`)
    }
    if (header.batchPosition === 0) lastBatch = end
    position = header.batchPosition + 1
    sequence++
    end += found.size
  }
  return { end, nextSequence: sequence, lastBatch, torn: false, isUnfinished: false } satisfies Scanned
})

/** Returns the corruption at `offset`, where record `sequence` was expected. Undefined if a crash can explain it. */
const damageAt = Effect.fnUntraced(function*(
  options: Options,
  offset: number,
  sequence: number,
  found: string,
  last: number
) {
  const { isLast, seed, window } = options
  const { earlier, later, reach } = yield* scanAhead(options, offset + 1, sequence)
  const damage = (why: string, reach: Recovery.Reach | undefined): Damage => ({ detail: `${found}, and ${why}`, reach })
  if (!isLast) return damage("the log continues in a later segment", reach)
  const successor = later ?? ((yield* TornWrite.isPlausibleStart(window, offset)) ? undefined : earlier)
  if (successor !== undefined) {
    return damage(`record ${successor.header.sequence} follows it, at byte ${successor.offset}`, reach)
  }
  const completeReach = yield* TornWrite.reachIfComplete(window, seed, offset, sequence, last)
  return completeReach === undefined ? undefined : damage("the whole batch had been written", completeReach)
})

/** Whether a concurrent writer has completed the record at `offset` since it was last read. */
const isWrittenSince = (options: Options, offset: number) =>
  Effect.suspend(() => {
    options.window.invalidate()
    return Effect.map(recordAt(options, offset), (found) => typeof found !== "string")
  })

const isCheckpoint = ({ hasCheckpoint, start }: Options, offset: number): boolean => hasCheckpoint && offset === start

/** The maximum record size at `offset`. Checkpoints are exempt from `maxRecordBytes`. */
const maxSizeAt = (options: Options, offset: number): number =>
  isCheckpoint(options, offset) ? Number.POSITIVE_INFINITY : options.maxRecordBytes

/** Returns the intact record at `offset` if it is fully buffered. Otherwise `recordAt` must read it. */
const bufferedRecordAt = (options: Options, offset: number): IntactRecord | undefined => {
  const { seed, window } = options
  const start = window.peek(offset, WalRecord.headerSize)
  const header = start === undefined ? undefined : WalRecord.decodeHeader(seed, start)
  if (header === undefined || WalRecord.headerSize + header.size > maxSizeAt(options, offset)) return undefined
  const body = window.peek(offset + WalRecord.headerSize, header.size)
  if (body === undefined || !WalRecord.isIntact(seed, header, body)) return undefined
  return { header, offset, size: WalRecord.headerSize + header.size, body }
}

/** Returns the record at `offset`, or an error message. */
const recordAt = Effect.fnUntraced(function*(options: Options, offset: number) {
  const { seed, window } = options
  const start = yield* window.at(offset, WalRecord.headerSize)
  if (start.length < WalRecord.headerSize) return "the segment ends within a record header"
  const header = WalRecord.decodeHeader(seed, start)
  if (header === undefined) return "a record header has a checksum mismatch"
  const size = WalRecord.headerSize + header.size
  if (offset + size > window.size) return "the segment ends within a record"
  if (size > maxSizeAt(options, offset)) {
    // Fail instead of treating the record as torn. The header's checksum is valid, so the size is real.
    return yield* corrupt(window.file.path, offset, `a record of ${size} bytes exceeds maxRecordBytes`)
  }
  const body = yield* window.at(offset + WalRecord.headerSize, header.size)
  if (!WalRecord.isIntact(seed, header, body)) return "a record has a checksum mismatch"
  return { header, offset, size, body } satisfies IntactRecord
})

/**
 * Searches for intact records after the invalid record `sequence`. `later` is the first record
 * of a later batch. `earlier` is the first record numbered below `sequence`; it may come from a payload that
 * contains a copy of the log.
 */
const scanAhead = Effect.fnUntraced(function*(options: Options, offset: number, sequence: number) {
  let later: IntactRecord | undefined
  let earlier: IntactRecord | undefined
  let reach: Recovery.Reach | undefined
  let next = yield* intactRecord(options, offset)
  while (next !== undefined) {
    const { header } = next
    const isOfSameBatch = header.sequence > sequence && header.sequence - header.batchPosition <= sequence
    if (header.sequence < sequence) earlier ??= { ...next, body: noBody }
    else if (!isOfSameBatch) later ??= { ...next, body: noBody }
    // If the last record found is numbered below `sequence`, the end of the log is unknown.
    reach = header.sequence < sequence ? undefined : reachIn(next) ?? reach
    next = yield* intactRecord(options, next.offset + next.size)
  }
  return { earlier, later, reach }
})

const noBody = Buffer.alloc(0)

/** Returns the term and log position at the last intact record of a segment that follows a corrupt one. */
export const lastReach = Effect.fnUntraced(function*(options: Options) {
  return (yield* scanAhead(options, options.start, options.sequence)).reach
})

/** Returns the last snapshot that an intact record references. Ignores records numbered below `options.sequence`. */
export const lastSnapshot = Effect.fnUntraced(function*(options: Options, offset: number) {
  let snapshot: Log.Snapshot | undefined
  let { sequence } = options
  let next = yield* intactRecord(options, offset)
  while (next !== undefined) {
    if (next.header.sequence >= sequence) {
      sequence = next.header.sequence
      const body = WalRecord.decodeBody(next.body)
      snapshot = (body?._tag === "Checkpoint" ? body.recovered : body?.write)?.snapshot ?? snapshot
    }
    next = yield* intactRecord(options, next.offset + next.size)
  }
  return snapshot
})

const reachIn = ({ body }: IntactRecord): Recovery.Reach | undefined => {
  const decoded = WalRecord.decodeBody(body)
  return decoded?._tag === "Checkpoint" ? Recovery.reachOf(decoded.recovered) : decoded?.reach
}

/** Returns the first intact record at or after `offset`. */
const intactRecord = Effect.fnUntraced(function*(options: Options, offset: number) {
  const { window } = options
  let from = offset
  while (from + WalRecord.headerSize <= window.size) {
    const bytes = yield* window.from(from, WalRecord.headerSize)
    if (bytes.length < WalRecord.headerSize) return undefined
    const position = bytes.indexOf(WalRecord.magic)
    // If there is no match, overlap the next window by three bytes, because the magic number may span both windows.
    if (position < 0) {
      from += bytes.length - (WalRecord.magic.length - 1)
      continue
    }
    const found = yield* recordAt(options, from + position)
    if (typeof found !== "string") return found
    from += position + 1
  }
  return undefined
})
