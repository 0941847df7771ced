/**
 * Finds damage in SQLite's write-ahead log, the journal.
 *
 * The journal contains the newest transactions until SQLite copies them to the database. SQLite reads it up to the
 * first frame with a wrong checksum and takes that frame for an incomplete write. So one damaged byte silently removes
 * everything behind it. But each transaction was synced before the next one was written. So if an intact frame of a
 * later transaction follows, the frames before it were durable and are damaged.
 *
 *     header   magic 4 │ version 4 │ page size 4 │ sequence 4 │ salt 8 │ checksum 8
 *     frame    page 4 │ pages after a commit, or 0 4 │ salt 8 │ checksum of all up to here 8 │ page
 *
 * Damage to the last transaction and to the header cannot be detected.
 */
import { closeSync, fstatSync, openSync, readSync } from "node:fs"
import { codeOf } from "../errorCodes.ts"

const magic = 0x377f0682
const headerSize = 32
const frameHeaderSize = 24

/** Two running sums of 32 bits. The sums of each frame continue those of the frame before it. */
type Sums = readonly [number, number]

interface Frame {
  readonly sums: Sums
  readonly isCommit: boolean
}

export interface Examined {
  /** Whether SQLite finds a transaction in the journal. */
  readonly hasTransactions: boolean
  /** The position of a damaged frame that had been durable. */
  readonly damage?: number
}

const nothing: Examined = { hasTransactions: false }

/** Reads the journal at `path`, if there is one. */
export const examine = (path: string): Examined => {
  const descriptor = openIfThere(path)
  if (descriptor === undefined) return nothing
  try {
    return scan(descriptor, fstatSync(descriptor).size)
  } finally {
    closeSync(descriptor)
  }
}

const openIfThere = (path: string): number | undefined => {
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
  if (size < headerSize || !read(descriptor, 0, header)) return nothing
  // The lowest bit tells the byte order of the sums.
  const isLittle = (header.getUint32(0) & 1) === 0
  const pageSize = header.getUint32(8)
  const start = sumsAt(header, 24)
  const isSound = (header.getUint32(0) & ~1) === magic && pageSize >= 512 && pageSize <= 65_536 && pageSize % 512 === 0
    && isSame(sum(header, 0, 24, [0, 0], isLittle), start)
  if (!isSound) return nothing

  const bytes = new DataView(new ArrayBuffer(frameHeaderSize + pageSize))
  let before: Frame = { sums: start, isCommit: false }
  let broken: number | undefined
  let hasTransactions = false
  for (let at = headerSize; at + bytes.byteLength <= size && read(descriptor, at, bytes); at += bytes.byteLength) {
    // Frames with another salt are from before the journal was restarted. Their pages are in the database.
    const isOurs = isSame(sumsAt(bytes, 8), sumsAt(header, 16))
    const isNext = isOurs && isSame(sumOfFrame(bytes, before.sums, isLittle), sumsAt(bytes, 16))
    if (broken === undefined && !isNext) broken = at
    else if (broken !== undefined && isNext && before.isCommit) return { hasTransactions, damage: broken }
    before = { sums: sumsAt(bytes, 16), isCommit: isOurs && bytes.getUint32(4) !== 0 }
    hasTransactions ||= broken === undefined && before.isCommit
  }
  return { hasTransactions }
}

const sumsAt = (bytes: DataView, at: number): Sums => [bytes.getUint32(at), bytes.getUint32(at + 4)]

const isSame = (left: Sums, right: Sums): boolean => left[0] === right[0] && left[1] === right[1]

const sumOfFrame = (bytes: DataView, before: Sums, isLittle: boolean): Sums =>
  sum(bytes, frameHeaderSize, bytes.byteLength, sum(bytes, 0, 8, before, isLittle), isLittle)

const sum = (bytes: DataView, from: number, to: number, [first, second]: Sums, isLittle: boolean): Sums => {
  for (let at = from; at < to; at += 8) {
    first = (first + bytes.getUint32(at, isLittle) + second) >>> 0
    second = (second + bytes.getUint32(at + 4, isLittle) + first) >>> 0
  }
  return [first, second]
}
