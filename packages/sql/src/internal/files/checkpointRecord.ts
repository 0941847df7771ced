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
import { crc32 } from "node:zlib"
import { hasCommit } from "./walFile.ts"

export interface Requirement {
  /** The lowest applied index that the database may have. */
  readonly index: number
  /** Whether a checkpoint is unfinished. The main file may then have that applied index without all of its rows. */
  readonly needsWal: boolean
}

const none: Requirement = { index: 0, needsWal: false }

/** Marks a database that is known to be damaged. */
export const unsatisfiable: Requirement = { index: Number.POSITIVE_INFINITY, needsWal: false }

export const recordPath = (file: string): string => `${file}-raft-checkpoint`

const [flagOffset, checksumOffset, recordBytes] = [8, 12, 16] as const

const checksumOf = (bytes: Buffer): number => crc32(bytes.subarray(0, checksumOffset))

/** A missing, unreadable or torn record requires nothing. */
export const readRequirement = (file: string): Requirement => {
  try {
    const bytes = readFileSync(recordPath(file))
    if (bytes.readUInt32BE(checksumOffset) !== checksumOf(bytes)) return none
    return { index: bytes.readDoubleBE(), needsWal: bytes[flagOffset] === 1 }
  } catch {
    return none
  }
}

/** Whether a database with this applied index meets the requirement. */
export const isMet = ({ index, needsWal }: Requirement, file: string, applied: number): boolean =>
  applied >= index && (!needsWal || hasCommit(file))

export class CheckpointRecord {
  readonly #descriptor: number
  #current: Requirement

  constructor(file: string) {
    this.#current = readRequirement(file)
    this.#descriptor = openSync(recordPath(file), constants.O_RDWR | constants.O_CREAT, 0o600)
    // Allocate the block now, so that checkpoints still work once the disk is full.
    this.#write(this.#current)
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

  #write({ index, needsWal }: Requirement): void {
    const bytes = Buffer.alloc(recordBytes)
    bytes.writeDoubleBE(index)
    bytes[flagOffset] = Number(needsWal)
    bytes.writeUInt32BE(checksumOf(bytes), checksumOffset)
    writeSync(this.#descriptor, bytes, 0, recordBytes, 0)
  }
}
