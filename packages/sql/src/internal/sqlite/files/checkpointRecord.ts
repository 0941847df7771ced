/**
 * The checkpoint record: a small file with the lowest applied index that the database may have after crash recovery.
 *
 * SQLite treats a damaged WAL like a torn write, and recovers its valid prefix. That is harmless if the lost frames
 * were never checkpointed, because the log is replayed. Otherwise the database mixes old and new pages, and its applied
 * index no longer describes its rows. The writer records an index only after it has fsynced the WAL, so a power failure
 * never looks like damage.
 */
import { Buffer } from "node:buffer"
import { closeSync, constants, fdatasyncSync, openSync, readFileSync, writeSync } from "node:fs"
import type { DatabaseSync } from "node:sqlite"
import { isDeepStrictEqual } from "node:util"
import { crc32 } from "node:zlib"
import { ownTable } from "../determinism/authorizer.ts"
import { hasCommit } from "./walFile.ts"
import { hasPages, type PageSet } from "./walPages.ts"

export interface Requirement {
  /** The lowest applied index that the database may have. */
  readonly index: number
  /**
   * The pages of an unfinished checkpoint. After a crash, the main file can report `index` although it lacks some of
   * these pages.
   */
  readonly pending?: PageSet
}

const none: Requirement = { index: 0 }

/** Marks a database that is known to be damaged. */
export const unsatisfiable: Requirement = { index: Number.POSITIVE_INFINITY }

export const recordPath = (file: string): string => `${file}-raft-checkpoint`

/**
 * The header fits in one sector. The page numbers follow it; if they are torn or missing, the digest does not match.
 */
const pageSizeOffset = 8
const countOffset = 12
const digestOffset = 16
const checksumOffset = 20
const headerBytes = 24

/** Enough for the page numbers of a 60 MiB WAL with the default page size. */
const reservedBytes = 64 * 1024

const checksumOf = (bytes: Buffer): number => crc32(bytes.subarray(0, checksumOffset))

/** A missing, unreadable or torn record requires nothing. */
export const readRequirement = (file: string): Requirement => {
  try {
    const bytes = readFileSync(recordPath(file))
    if (bytes.readUInt32BE(checksumOffset) !== checksumOf(bytes)) return none
    const index = bytes.readDoubleBE()
    const pageSize = bytes.readUInt32BE(pageSizeOffset)
    if (pageSize === 0) return { index }
    const length = Math.min(bytes.readUInt32BE(countOffset), Math.floor((bytes.length - headerBytes) / 4))
    const numbers = Uint32Array.from({ length }, (_, at) => bytes.readUInt32BE(headerBytes + 4 * at))
    return { index, pending: { pageSize, numbers, digest: bytes.readUInt32BE(digestOffset) } }
  } catch {
    return none
  }
}

/** Reads the committed applied index. It is 0 without the internal table. */
export const readApplied = (database: DatabaseSync): number => {
  if (database.prepare(`PRAGMA main.table_info(${ownTable})`).get() === undefined) return 0
  const row = database.prepare(`SELECT CAST(position AS REAL) AS position FROM ${ownTable} WHERE id = 0`).get()
  return Number(row?.["position"] ?? 0)
}

/**
 * Whether a database violates `requirement`. Read the requirement first, then the database's applied index. `main` is a
 * descriptor of the main file.
 *
 * An unfinished checkpoint needs its WAL, unless another process has completed the checkpoint. The main file then has
 * either the pending pages, or a higher applied index from a later checkpoint.
 */
export const isViolated = (requirement: Requirement, file: string, main: number, applied: number): boolean => {
  const { index, pending } = requirement
  if (applied > index) return false
  if (applied === index && (pending === undefined || hasCommit(file) || hasPages(main, pending))) return false
  // Report a violation only if the record is unchanged. A running node may have checkpointed or replaced the file.
  return isDeepStrictEqual(requirement, readRequirement(file))
}

export class CheckpointRecord {
  readonly #descriptor: number
  #current: Requirement

  constructor(file: string) {
    this.#current = readRequirement(file)
    this.#descriptor = openSync(recordPath(file), constants.O_RDWR | constants.O_CREAT, 0o600)
    // Allocate the blocks now, so that checkpoints still work once the disk is full.
    this.#write(this.#current, reservedBytes)
  }

  get current(): Requirement {
    return this.#current
  }

  save(requirement: Requirement): void {
    this.#current = requirement
    this.#write(requirement)
    fdatasyncSync(this.#descriptor)
  }

  close(): void {
    closeSync(this.#descriptor)
  }

  #write({ index, pending }: Requirement, minBytes = 0): void {
    const count = pending?.numbers.length ?? 0
    const bytes = Buffer.alloc(Math.max(minBytes, headerBytes + 4 * count))
    bytes.writeDoubleBE(index)
    bytes.writeUInt32BE(pending?.pageSize ?? 0, pageSizeOffset)
    bytes.writeUInt32BE(count, countOffset)
    bytes.writeUInt32BE(pending?.digest ?? 0, digestOffset)
    bytes.writeUInt32BE(checksumOf(bytes), checksumOffset)
    pending?.numbers.forEach((page, at) => bytes.writeUInt32BE(page, headerBytes + 4 * at))
    try {
      writeSync(this.#descriptor, bytes, 0, bytes.length, 0)
    } catch {
      // Write only the header, so that a full disk does not prevent the checkpoint. The worst case is a needless
      // rebuild.
      writeSync(this.#descriptor, bytes, 0, headerBytes, 0)
    }
  }
}
