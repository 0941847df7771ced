/**
 * Torn write detection: classifies the bytes after the last intact record of the log.
 *
 * If those bytes are all zeros, they are preallocated space and the log ends there. Otherwise they are a torn write or
 * corruption, and the last record trailer distinguishes the two. A crash leaves each sector either written or all
 * zeros. So the whole batch reached the disk if its last trailer is present and none of its sectors is all zeros. A bad
 * checksum in a fully written batch means corruption.
 *
 * Corruption is mistaken for a torn write in two cases: the batch's data includes a sector of zeros, or the last
 * trailer is itself corrupt. A clean stop therefore ends the log with an empty batch (`WriteAheadLog.seal`).
 */
import type { Reach } from "effect-raft/Recovery"
import * as Effect from "effect/Effect"
import type { BufferedReader } from "../disk/bufferedReader.ts"
import * as WalRecord from "./walRecord.ts"

/** The smallest unit that a disk writes atomically. */
const sector = 512

/** Returns the offset just past the last non-zero byte, or `offset` if there is none. */
export const lastWritten = Effect.fnUntraced(function*(window: BufferedReader, offset: number) {
  for (let end = window.size; end > offset;) {
    const start = Math.max(offset, end - step)
    const bytes = yield* window.at(start, end - start)
    const last = lastByte(bytes)
    if (last >= 0) return start + last + 1
    end = start
  }
  return offset
})

const step = 64 * 1024

const lastByte = (bytes: Buffer): number => {
  let at = bytes.length - 1
  while (at >= 0 && bytes[at] === 0) at--
  return at
}

/** Whether any sector of `bytes`, which start at file offset `offset`, contains only zeros. */
const hasEmptySector = (bytes: Buffer, offset: number): boolean => {
  for (let at = 0; at < bytes.length;) {
    const end = Math.min(bytes.length, at + sector - (offset + at) % sector)
    if (lastByte(bytes.subarray(at, end)) < 0) return true
    at = end
  }
  return false
}

/**
 * Whether a torn write could start at `offset`. The rest of that sector must be all zeros or start with a record's
 * magic number.
 */
export const isPlausibleStart = Effect.fnUntraced(function*(window: BufferedReader, offset: number) {
  const bytes = yield* window.at(offset, sector - offset % sector)
  const start = bytes.subarray(0, WalRecord.magic.length)
  return start.equals(WalRecord.magic.subarray(0, start.length)) || lastByte(bytes) < 0
})

/**
 * Returns the term and log position after the last batch, if the whole batch reached the disk. The batch spans from
 * `offset` to `end`, and only zeros follow it. `sequence` is the sequence number of the record expected at `offset`.
 */
export const reachIfComplete = Effect.fnUntraced(function*(
  window: BufferedReader,
  seed: number,
  offset: number,
  sequence: number,
  end: number
) {
  const start = end - WalRecord.trailerSize
  if (start < offset) return undefined
  const trailer = WalRecord.decodeTrailer(seed, yield* window.at(start, WalRecord.trailerSize))
  if (trailer === undefined || trailer.sequence < sequence) return undefined
  // The trailer's own sector needs no check, because a sector is written atomically.
  const shared = Math.floor(start / sector) * sector
  for (let from = offset; from < shared;) {
    const next = Math.min(shared, (Math.floor(from / step) + 1) * step)
    if (hasEmptySector(yield* window.at(from, next - from), from)) return undefined
    from = next
  }
  const reach: Reach = trailer.reach
  return reach
})
