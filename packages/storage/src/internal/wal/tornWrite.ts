/**
 * Examines the bytes behind the last intact record of the log.
 *
 * If they are all zeros, they are preallocated space, and the log ends there. Otherwise they are an incomplete write or
 * a damaged one. The last seal tells which: a crash leaves each sector either written or full of zeros. So if the last
 * seal of a batch exists and no sector before it is empty, the whole batch had reached the disk. A record of it with a
 * wrong checksum was then damaged later.
 *
 * A sector that was written as zeros looks like a missing one. Then a damaged batch is taken for an incomplete one. The
 * same happens if the last seal itself is damaged.
 */
import type { Reach } from "effect-raft/Recovery"
import * as Effect from "effect/Effect"
import type { BufferedReader } from "../disk/bufferedReader.ts"
import * as WalRecord from "./walRecord.ts"

/** The smallest unit that a disk writes completely or not at all. */
const sector = 512

/** Returns the position behind the last byte that is not zero, or `offset` if there is none. */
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

/** Whether one of the sectors of `bytes`, which begin at `offset`, contains only zeros. */
const hasEmptySector = (bytes: Buffer, offset: number): boolean => {
  for (let at = 0; at < bytes.length;) {
    const end = Math.min(bytes.length, at + sector - (offset + at) % sector)
    if (lastByte(bytes.subarray(at, end)) < 0) return true
    at = end
  }
  return false
}

/**
 * Whether a crash during a write at `offset` can have left its first sector as it is: empty, or with the beginning of a
 * record.
 */
export const isBegun = Effect.fnUntraced(function*(window: BufferedReader, offset: number) {
  const bytes = yield* window.at(offset, sector - offset % sector)
  const start = bytes.subarray(0, WalRecord.magic.length)
  return start.equals(WalRecord.magic.subarray(0, start.length)) || lastByte(bytes) < 0
})

/**
 * Returns how far the node had come with the last batch, if the whole batch had reached the disk. The batch lies
 * between `offset`, where record `sequence` should be, and `end`, behind which there are only zeros.
 */
export const reachOfWhole = Effect.fnUntraced(function*(
  window: BufferedReader,
  seed: number,
  offset: number,
  sequence: number,
  end: number
) {
  const start = end - WalRecord.sealSize
  if (start < offset) return undefined
  const seal = WalRecord.decodeSeal(seed, yield* window.at(start, WalRecord.sealSize))
  if (seal === undefined || seal.sequence < sequence) return undefined
  // The bytes in the seal's own sector were written together with it.
  const shared = Math.floor(start / sector) * sector
  for (let from = offset; from < shared;) {
    const next = Math.min(shared, (Math.floor(from / step) + 1) * step)
    if (hasEmptySector(yield* window.at(from, next - from), from)) return undefined
    from = next
  }
  const reach: Reach = seal.reach
  return reach
})
