/**
 * Reads a log file record by record, and decides where an incomplete write ends it.
 *
 * Only the last file can end with an incomplete write, and not within its checkpoint: a file is complete before the
 * next one begins, and a checkpoint is complete before its file gets its name.
 *
 * Behind the last record there may be preallocated zeros. A crash can leave two other kinds of ends: a record that
 * breaks off, or a damaged record followed by intact ones of the same batch, because a disk may write the parts of a
 * batch in any order. Nobody was told that these records are durable, so they are removed.
 *
 * Everything else is damage to durable data, because a batch begins only after the one before it is durable. Examples
 * are a damaged record before one of a later batch, a record with a wrong sequence, and contradictions under a right
 * checksum. Removing such records could remove committed entries.
 *
 * If an intact record behind the damage tells how far the node had come, the sound part and the extent of the loss are
 * returned, and the node can be repaired. All other damage is refused.
 *
 * An inspection reads the log beside its node. It may see a place before the node has written a record there, and the
 * records behind it afterwards. A record is durable before the next batch begins. So what looks like damage is read
 * once more, after the records behind it.
 *
 * `TornWrite` distinguishes damage to the last batch from a crash during it where this is possible. Otherwise it is
 * taken for a crash.
 */
import * as Recovery from "effect-raft/Recovery"
import { Corrupt, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import type { BufferedReader } from "../disk/bufferedReader.ts"
import * as TornWrite from "./tornWrite.ts"
import * as WalRecord from "./walRecord.ts"

/** An intact record and its position. */
export interface IntactRecord {
  readonly head: WalRecord.Head
  readonly offset: number
  /** Including its head. */
  readonly size: number
  readonly body: Buffer
}

export interface Options {
  readonly window: BufferedReader
  readonly seed: number
  /** The sequence of the first record. */
  readonly sequence: number
  /** Whether this is the last file, which may end with an incomplete write. */
  readonly isLast: boolean
  /** Whether the first record is a checkpoint. */
  readonly hasCheckpoint: boolean
  /** The position of the first record. */
  readonly start: number
  readonly maxRecordBytes: number
  /** Called with each body in order. Returns why the record does not fit, if it does not. Must not keep payloads. */
  readonly visit: (body: WalRecord.Body, offset: number, size: number) => string | undefined
}

export interface Scanned {
  /** The position of the next record. */
  readonly end: number
  readonly nextSequence: number
  /** The position of the last batch. Everything before it was durable when the batch was written. */
  readonly lastBatch: number
  /** Whether there are bytes behind `end` that must be removed. */
  readonly torn: boolean
  /** Whether those bytes are an incomplete write, and not only preallocated zeros. */
  readonly isUnfinished: boolean
  /** The damage at `end`, if durable data was lost. */
  readonly damage?: Damage
}

export interface Damage {
  readonly detail: string
  /** How far the node had come at the last intact record of the file. Undefined if there is none. */
  readonly reach: Recovery.Reach | undefined
}

export const corrupt = (path: string, offset: number, detail: string): StorageError =>
  new StorageError({ reason: new Corrupt({ path, offset, detail }) })

export const scan = Effect.fnUntraced(function*(options: Options) {
  const { hasCheckpoint, start, visit, window } = options
  const refuse = (detail: string) => corrupt(window.file.path, end, detail)
  let end = start
  let { sequence } = options
  let place = 0
  let lastBatch = start
  if (hasCheckpoint && window.size <= start) return yield* refuse("the file ends before its checkpoint")
  while (end < window.size) {
    const found = recordInSight(options, end) ?? (yield* recordAt(options, end))
    if (typeof found === "string") {
      if (isCheckpoint(options, end)) return yield* refuse(`${found}, and it is a checkpoint`)
      const written = yield* TornWrite.lastWritten(window, end)
      const isSpace = options.isLast && written === end
      const damage = isSpace ? undefined : yield* damageAt(options, end, sequence, found, written)
      if (damage !== undefined && (yield* isWrittenSince(options, end))) continue
      return {
        end,
        nextSequence: sequence,
        lastBatch,
        torn: damage === undefined,
        isUnfinished: !isSpace && damage === undefined,
        ...(damage && { damage })
      } satisfies Scanned
    }
    const { head } = found
    if (head.sequence !== sequence) {
      return yield* refuse(`record ${head.sequence} is at the place of record ${sequence}`)
    }
    if (head.place !== 0 && head.place !== place) {
      return yield* refuse(`record ${sequence} has a wrong place in its batch`)
    }
    const body = WalRecord.decodeBody(found.body)
    const misfit = body === undefined ? "its body is invalid" : visit(body, end, found.size)
    if (misfit !== undefined) return yield* refuse(`record ${sequence} has a right checksum, but ${misfit}`)
    if (head.place === 0) lastBatch = end
    place = head.place + 1
    sequence++
    end += found.size
  }
  return { end, nextSequence: sequence, lastBatch, torn: false, isUnfinished: false } satisfies Scanned
})

/** Returns the damage at `offset`, where record `sequence` should be. Undefined if a crash can explain it. */
const damageAt = Effect.fnUntraced(function*(
  options: Options,
  offset: number,
  sequence: number,
  found: string,
  last: number
) {
  const { isLast, seed, window } = options
  const { earlier, later, reach } = yield* lookBehind(options, offset + 1, sequence)
  const damage = (why: string, reach: Recovery.Reach | undefined): Damage => ({ detail: `${found}, and ${why}`, reach })
  if (!isLast) return damage("the log continues in another file", reach)
  const follower = later ?? ((yield* TornWrite.isBegun(window, offset)) ? undefined : earlier)
  if (follower !== undefined) {
    return damage(`record ${follower.head.sequence} follows it, at byte ${follower.offset}`, reach)
  }
  const whole = yield* TornWrite.reachOfWhole(window, seed, offset, sequence, last)
  return whole === undefined ? undefined : damage("the whole batch had been written", whole)
})

/** Whether the record at `offset` is intact in the meantime. */
const isWrittenSince = (options: Options, offset: number) =>
  Effect.suspend(() => {
    options.window.forget()
    return Effect.map(recordAt(options, offset), (found) => typeof found !== "string")
  })

const isCheckpoint = ({ hasCheckpoint, start }: Options, offset: number): boolean => hasCheckpoint && offset === start

/** The largest record that is accepted. The size of a checkpoint depends on no option. */
const largestAt = (options: Options, offset: number): number =>
  isCheckpoint(options, offset) ? Number.POSITIVE_INFINITY : options.maxRecordBytes

/** Returns the intact record at `offset` if the window contains all of it. Otherwise `recordAt` must read it. */
const recordInSight = (options: Options, offset: number): IntactRecord | undefined => {
  const { seed, window } = options
  const start = window.peek(offset, WalRecord.headSize)
  const head = start === undefined ? undefined : WalRecord.decodeHead(seed, start)
  if (head === undefined || WalRecord.headSize + head.size > largestAt(options, offset)) return undefined
  const body = window.peek(offset + WalRecord.headSize, head.size)
  if (body === undefined || !WalRecord.isIntact(seed, head, body)) return undefined
  return { head, offset, size: WalRecord.headSize + head.size, body }
}

/** Returns the record at `offset`, or what is wrong with it. */
const recordAt = Effect.fnUntraced(function*(options: Options, offset: number) {
  const { seed, window } = options
  const start = yield* window.at(offset, WalRecord.headSize)
  if (start.length < WalRecord.headSize) return "the file ends within a record's head"
  const head = WalRecord.decodeHead(seed, start)
  if (head === undefined) return "the checksum of a record's head is wrong"
  const size = WalRecord.headSize + head.size
  if (offset + size > window.size) return "the file ends within a record"
  if (size > largestAt(options, offset)) {
    // The size has a right checksum, so the record is neither damaged nor incomplete.
    return yield* corrupt(window.file.path, offset, `a record of ${size} bytes, more than maxRecordBytes allows`)
  }
  const body = yield* window.at(offset + WalRecord.headSize, head.size)
  if (!WalRecord.isIntact(seed, head, body)) return "a record's checksum is wrong"
  return { head, offset, size, body } satisfies IntactRecord
})

/**
 * Looks for intact records behind a damaged place where record `sequence` should be. Returns the first one of a later
 * batch, and the first earlier one, which may be part of a payload that contains a copy of the log.
 */
const lookBehind = Effect.fnUntraced(function*(options: Options, offset: number, sequence: number) {
  let later: IntactRecord | undefined
  let earlier: IntactRecord | undefined
  let reach: Recovery.Reach | undefined
  let next = yield* intactRecord(options, offset)
  while (next !== undefined) {
    const { head } = next
    const isOfSameBatch = head.sequence > sequence && head.sequence - head.place <= sequence
    if (head.sequence < sequence) earlier ??= { ...next, body: noBody }
    else if (!isOfSameBatch) later ??= { ...next, body: noBody }
    // If the last record is an earlier one, it is unknown how far the node had come.
    reach = head.sequence < sequence ? undefined : reachIn(next) ?? reach
    next = yield* intactRecord(options, next.offset + next.size)
  }
  return { earlier, later, reach }
})

const noBody = Buffer.alloc(0)

/** Returns how far the node had come at the last intact record of a file that follows a damaged one. */
export const lastReach = Effect.fnUntraced(function*(options: Options) {
  return (yield* lookBehind(options, options.start, options.sequence)).reach
})

const reachIn = ({ body }: IntactRecord): Recovery.Reach | undefined => {
  const decoded = WalRecord.decodeBody(body)
  return decoded?._tag === "Checkpoint" ? Recovery.reachOf(decoded.recovered) : decoded?.reach
}

/** Returns the first intact record at or behind `offset`. */
const intactRecord = Effect.fnUntraced(function*(options: Options, offset: number) {
  const { window } = options
  let from = offset
  while (from + WalRecord.headSize <= window.size) {
    const bytes = yield* window.from(from, WalRecord.headSize)
    if (bytes.length < WalRecord.headSize) return undefined
    const place = bytes.indexOf(WalRecord.magic)
    // The magic number may begin in the last three bytes of the window.
    if (place < 0) {
      from += bytes.length - (WalRecord.magic.length - 1)
      continue
    }
    const found = yield* recordAt(options, from + place)
    if (typeof found !== "string") return found
    from += place + 1
  }
  return undefined
})
