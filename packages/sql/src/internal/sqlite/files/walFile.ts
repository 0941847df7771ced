/**
 * Reads a WAL and its index directly, because SQLite verifies the checksums of frames only during crash recovery. See
 * https://sqlite.org/fileformat2.html#walformat and https://sqlite.org/walformat.html.
 */
import * as Realms from "effect-raft/shared/Realms"
import { Buffer } from "node:buffer"
import { closeSync, fdatasyncSync, fstatSync, openSync, readSync } from "node:fs"
import { withFile } from "../briefAccess.ts"
import { frameHeaderBytes, walHeaderBytes } from "./truncation.ts"
import type { Frames } from "./wal.ts"

export interface WalIndex extends Frames {
  /** The number of pages in the database. It is 0 until the WAL has a commit. */
  readonly pageCount: number
  /** Changes whenever the WAL is reset. */
  readonly salt: number
}

export interface WalHeader {
  readonly isLittleEndian: boolean
  readonly pageSize: number
  readonly salts: bigint
}

export interface Frame {
  readonly page: number
  /** The number of pages in the database if the frame is a commit, and otherwise 0. */
  readonly pageCount: number
  /** Valid only until the next frame is read. */
  readonly content: Buffer
}

type Checksum = readonly [number, number]

export const chunkBytes = 256 * 1024

/**
 * Each block of the WAL index has 4,096 32-bit page numbers, and then a hash table of 16-bit frame numbers. In the
 * first block, the header takes the place of 34 page numbers.
 */
const blockBytes = 32_768
const blockEntries = 4096
const headerEntries = 34

const littleEndianMagic = 0x377f0682
const bigEndianMagic = 0x377f0683

const extend = (checksum: Checksum, view: DataView, start: number, end: number, isLittleEndian: boolean): Checksum => {
  let [first, second] = checksum
  for (let at = start; at < end; at += 8) {
    first = (first + view.getInt32(at, isLittleEndian) + second) | 0
    second = (second + view.getInt32(at + 4, isLittleEndian) + first) | 0
  }
  return [first, second]
}

const isStoredAt = (view: DataView, at: number, [first, second]: Checksum): boolean =>
  view.getInt32(at) === first && view.getInt32(at + 4) === second

/** Reads the header into `view`. Returns undefined if the header is invalid, or if nothing follows it. */
export const readHeader = (
  descriptor: number,
  view = new DataView(new ArrayBuffer(walHeaderBytes + 1))
): WalHeader | undefined => {
  if (readSync(descriptor, view, 0, walHeaderBytes + 1, 0) <= walHeaderBytes) return undefined
  const isLittleEndian = view.getUint32(0) === littleEndianMagic
  if (!isLittleEndian && view.getUint32(0) !== bigEndianMagic) return undefined
  if (!isStoredAt(view, 24, extend([0, 0], view, 0, 24, isLittleEndian))) return undefined
  return { isLittleEndian, pageSize: view.getUint32(8), salts: view.getBigInt64(16) }
}

/** Yields the frames after the first `skipped`, and ends at the first invalid or missing frame. */
export function* validFrames(descriptor: number, skipped: number): Generator<Frame, void> {
  const view = new DataView(Buffer.allocUnsafeSlow(chunkBytes).buffer)
  const header = readHeader(descriptor, view)
  if (header === undefined) return
  const { isLittleEndian, pageSize, salts } = header
  const frameBytes = frameHeaderBytes + pageSize
  let position = walHeaderBytes + skipped * frameBytes
  // Each checksum continues from that of the previous frame, or of the header.
  if (skipped > 0) readSync(descriptor, view, 24, 8, position - frameBytes + 16)
  let checksum: Checksum = [view.getInt32(24), view.getInt32(28)]
  while (true) {
    const length = readSync(descriptor, view, 0, chunkBytes, position)
    if (length < frameBytes) return
    for (let at = 0; at + frameBytes <= length; at += frameBytes, position += frameBytes) {
      checksum = extend(checksum, view, at, at + 8, isLittleEndian)
      checksum = extend(checksum, view, at + frameHeaderBytes, at + frameBytes, isLittleEndian)
      if (view.getUint32(at) === 0 || view.getBigInt64(at + 8) !== salts || !isStoredAt(view, at + 16, checksum)) return
      const content = Buffer.from(view.buffer, at + frameHeaderBytes, pageSize)
      yield { page: view.getUint32(at), pageCount: view.getUint32(at + 4), content }
    }
  }
}

/** Runs `test` on the database's WAL. Returns false if there is no WAL. */
export const testWal = (file: string, test: (descriptor: number) => boolean): boolean => {
  try {
    return withFile(`${file}-wal`, test)
  } catch (error) {
    if (!(Realms.isError(error) && "code" in error && error.code === "ENOENT")) throw error
  }
  return false
}

/**
 * Whether the WAL of this database has data after a valid header. SQLite normally ignores a WAL without such data, but
 * with `readonly_shm` it retries for 10 seconds and then fails.
 */
export const hasFrames = (file: string): boolean => testWal(file, (descriptor) => readHeader(descriptor) !== undefined)

/** Whether crash recovery would find a transaction in the WAL of this database. */
export const hasCommit = (file: string): boolean =>
  testWal(file, (descriptor) => {
    for (const { pageCount } of validFrames(descriptor, 0)) if (pageCount > 0) return true
    return false
  })

/** The WAL of an open database. */
export class WalFile {
  readonly #wal: number
  readonly #index: number
  readonly #words = new Uint32Array(25)
  /** The number of committed frames at the last `readIndex`. */
  #total = 0
  readonly pageSize: number
  readonly frameBytes: number

  constructor(file: string, pageSize: number) {
    this.pageSize = pageSize
    this.frameBytes = frameHeaderBytes + pageSize
    // Open for writing, because Windows can fsync only a writable descriptor.
    this.#wal = openSync(`${file}-wal`, "r+")
    this.#index = openSync(`${file}-shm`, "r")
    this.readIndex()
  }

  readIndex(): WalIndex {
    readSync(this.#index, this.#words, 0, this.#words.byteLength, 0)
    // SQLite calls these fields `mxFrame`, `nPage`, `aSalt[0]` and `nBackfill`.
    const { 4: total = 0, 5: pageCount = 0, 8: salt = 0, 24: checkpointed = 0 } = this.#words
    this.#total = total
    return { total, pageCount, salt, checkpointed }
  }

  readHeader(): WalHeader | undefined {
    return readHeader(this.#wal)
  }

  /** Changes with each commit, and whenever any process writes to the WAL or its index. */
  readStamp(): string {
    const { salt, total } = this.readIndex()
    return [salt, total, ...[this.#wal, this.#index].map((each) => fstatSync(each, { bigint: true }).ctimeNs)].join()
  }

  isTruncated(): boolean {
    const lacks = (frames: number) =>
      frames > 0 && fstatSync(this.#wal).size < walHeaderBytes + frames * this.frameBytes
    // Confirm with a fresh WAL index, because a checkpoint may have emptied the WAL since the last read.
    return lacks(this.#total) && lacks(this.readIndex().total)
  }

  /** Verifies the frames after the first `skipped`, up to `total`, and their entries in the WAL index. */
  isIntact(skipped: number, { salt, total }: WalIndex, onFrame?: (frame: Frame) => void): boolean {
    if (skipped >= total) return true
    const pages: Array<number> = []
    for (const frame of validFrames(this.#wal, skipped)) {
      onFrame?.(frame)
      if (skipped + pages.push(frame.page) === total) break
    }
    // Ignore a failure if the salt has changed, which means that another process has reset the WAL meanwhile.
    return skipped + pages.length === total && this.isIndexed(skipped, pages) || this.readIndex().salt !== salt
  }

  /**
   * Whether the WAL index has these page numbers for the frames after the first `skipped`, and a hash slot for each.
   */
  isIndexed(skipped: number, pages: ReadonlyArray<number>): boolean {
    const block = new Uint32Array(blockBytes / 4)
    const slots = new Uint16Array(block.buffer, 4 * blockEntries)
    const hasSlot = new Uint8Array(blockEntries + 1)
    return pages.every((page, at) => {
      const position = headerEntries + skipped + at
      const blockNumber = Math.floor(position / blockEntries)
      const entry = position % blockEntries
      if (at === 0 || entry === 0) {
        // Skip the header. SQLite locks its bytes 120 to 128, and on Windows a read of a locked byte fails.
        const start = blockNumber === 0 ? 4 * headerEntries : 0
        const length = blockBytes - start
        if (readSync(this.#index, block, start, length, blockNumber * blockBytes + start) < length) return false
        hasSlot.fill(0)
        for (const frame of slots) hasSlot[frame] = 1
      }
      return block[entry] === page && hasSlot[entry + 1 - (blockNumber === 0 ? headerEntries : 0)] === 1
    })
  }

  sync(): void {
    fdatasyncSync(this.#wal)
  }

  /** Call it only once the database is closed: closing a descriptor releases SQLite's locks. */
  close(): void {
    closeSync(this.#wal)
    closeSync(this.#index)
  }
}
