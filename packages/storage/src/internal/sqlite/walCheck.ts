/**
 * Detects corruption in SQLite's write-ahead log (WAL).
 *
 * The WAL holds the latest transactions until SQLite checkpoints them into the database. SQLite stops at the first
 * frame with a bad checksum and treats it as a torn write, so one corrupt byte silently discards all later frames.
 * However, each transaction is fsynced before the next is written. If an intact frame of a later transaction follows,
 * the bad frame was durable, so it is corrupt rather than torn.
 *
 *     header   magic 4 │ version 4 │ page size 4 │ sequence 4 │ salt 8 │ checksum 8
 *     frame    page number 4 │ page count (0 unless a commit) 4 │ salt 8 │ cumulative checksum 8 │ page
 *
 * Corruption of the last transaction or of the header cannot be detected.
 */
import { closeSync, fstatSync, openSync, readSync } from "node:fs"
import { codeOf } from "../errorCodes.ts"

const magic = 0x377f0682
const headerSize = 32
const frameHeaderSize = 24

/** Two running 32-bit sums. Each frame's sums continue from those of the previous frame. */
type Sums = readonly [number, number]

interface Frame {
  readonly sums: Sums
  readonly isCommit: boolean
}

export interface Examined {
  /** Whether SQLite would find a transaction in the WAL. */
  readonly hasTransactions: boolean
  /** The offset of a corrupt frame that had been durable. */
  readonly damage?: number
}

const empty: Examined = { hasTransactions: false }

export const examine = (path: string): Examined => {
  const descriptor = openIfExists(path)
  if (descriptor === undefined) return empty
  try {
    return scan(descriptor, fstatSync(descriptor).size)
  } finally {
    closeSync(descriptor)
  }
}

const openIfExists = (path: string): number | undefined => {
  try {
    return openSync(path, "r")
  } catch (cause) {
    if (codeOf(cause) === "ENOENT") return undefined
    throw cause
  }
}

const read = (descriptor: number, position: number, bytes: DataView): boolean =>
  readSync(descriptor, bytes, 0, bytes.byteLength, position) === bytes.byteLength

const scan = (descriptor: number, size: number): Examined => {
  const header = new DataView(new ArrayBuffer(headerSize))
  if (size < headerSize || !read(descriptor, 0, header)) return empty
  // The lowest bit of the magic number gives the byte order of the sums.
  const isLittle = (header.getUint32(0) & 1) === 0
  const pageSize = header.getUint32(8)
  const start = sumsAt(header, 24)
  const isValid = (header.getUint32(0) & ~1) === magic && pageSize >= 512 && pageSize <= 65_536 && pageSize % 512 === 0
    && isSame(sum(header, 0, 24, [0, 0], isLittle), start)
  if (!isValid) return empty

  const bytes = new DataView(new ArrayBuffer(frameHeaderSize + pageSize))
  let previous: Frame = { sums: start, isCommit: false }
  let broken: number | undefined
  let hasTransactions = false
  for (let at = headerSize; at + bytes.byteLength <= size && read(descriptor, at, bytes); at += bytes.byteLength) {
    // Accept only frames with the header's salt. Other frames predate the last WAL reset and are already checkpointed.
    const hasCurrentSalt = isSame(sumsAt(bytes, 8), sumsAt(header, 16))
    const isNext = hasCurrentSalt && isSame(sumOfFrame(bytes, previous.sums, isLittle), sumsAt(bytes, 16))
    if (broken === undefined && !isNext) broken = at
    else if (broken !== undefined && isNext && previous.isCommit) return { hasTransactions, damage: broken }
    previous = { sums: sumsAt(bytes, 16), isCommit: hasCurrentSalt && bytes.getUint32(4) !== 0 }
    hasTransactions ||= broken === undefined && previous.isCommit
  }
  return { hasTransactions }
}

const sumsAt = (bytes: DataView, at: number): Sums => [bytes.getUint32(at), bytes.getUint32(at + 4)]

const isSame = (left: Sums, right: Sums): boolean => left[0] === right[0] && left[1] === right[1]

const sumOfFrame = (bytes: DataView, previous: Sums, isLittle: boolean): Sums =>
  sum(bytes, frameHeaderSize, bytes.byteLength, sum(bytes, 0, 8, previous, isLittle), isLittle)

const sum = (bytes: DataView, from: number, to: number, [first, second]: Sums, isLittle: boolean): Sums => {
  for (let at = from; at < to; at += 8) {
    first = (first + bytes.getUint32(at, isLittle) + second) >>> 0
    second = (second + bytes.getUint32(at + 4, isLittle) + first) >>> 0
  }
  return [first, second]
}
