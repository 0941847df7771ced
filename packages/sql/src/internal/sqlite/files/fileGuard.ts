/**
 * Detects that another process has deleted, replaced, overwritten or truncated an open database. SQLite does not
 * notice: the writer continues with the old file or its cache, while new connections read the new content.
 *
 * Overwriting the file keeps its inode, so the guard also checks that the applied index in the main file never
 * decreases. That index is read without SQLite, because between checkpoints the main file alone may be inconsistent.
 */
import { Buffer } from "node:buffer"
import { closeSync, fstatSync, openSync, readSync, statSync } from "node:fs"
import type { DatabaseSync } from "node:sqlite"
import { ownTable } from "../determinism/authorizer.ts"
import { headerBytes, pageSizeIn } from "./scrub.ts"
import { findLostPage } from "./truncation.ts"
import { WalFile } from "./walFile.ts"

/** The database file is no longer the one that the node has written. */
export class FileReplaced extends Error {}

/** The applied position in the database file fails its checksum. */
export class CorruptPosition extends Error {}

/**
 * Why a database must be rebuilt: its content is invalid, or another process has replaced its file (`FileReplaced`).
 */
export type Damage = "corrupt" | "replaced"

/** The metadata of a database's files. An unchanged stamp means that the main file is unchanged. */
export interface Stamp {
  /** The inodes of the main file, the WAL and the WAL index. */
  readonly identity: string
  readonly size: number
  readonly modifiedAt: number
}

const statOf = (path: string) => statSync(path, { bigint: true, throwIfNoEntry: false })

const stampOf = (file: string): Stamp => {
  const main = statOf(file)
  const identity = `${main?.ino} ${statOf(`${file}-wal`)?.ino} ${statOf(`${file}-shm`)?.ino}`
  return { identity, size: Number(main?.size ?? 0), modifiedAt: Number(main?.mtimeNs ?? 0) }
}

const isSame = (one: Stamp, other: Stamp | undefined): boolean =>
  one.identity === other?.identity && one.size === other.size && one.modifiedAt === other.modifiedAt

/** The main file alone, or with its WAL and WAL index. */
export type Files = "main" | "all"

/** Whether the files still have this stamp. Each file costs one system call. */
export const hasStamp = (file: string, stamp: Stamp, files: Files): boolean => {
  if (files === "all") return isSame(stampOf(file), stamp)
  const main = statOf(file)
  return main !== undefined && stamp.identity.startsWith(`${main.ino} `) && stamp.size === Number(main.size) &&
    stamp.modifiedAt === Number(main.mtimeNs)
}

/** The header's write version in WAL mode. */
const walMode = 2

/** The page type of a table's leaf. */
const tableLeaf = 0x0d

/** The size in bytes of each of SQLite's serial types 0 to 9. Types 8 and 9 are the constants 0 and 1. */
const valueBytes = [0, 1, 2, 3, 4, 6, 8, 8, 0, 0]

/** Whether `auto_vacuum` is on. If so, the file can shrink, and `DROP TABLE` can move another table's root page. */
const hasAutoVacuum = (header: Buffer): boolean => header.readUInt32BE(52) !== 0

interface Binding {
  readonly index: number
  readonly log: number
}

/** Decodes the only row of the internal table from its root page: ID, term, index and disk ID. */
const bindingIn = (page: Buffer): Binding | undefined => {
  if (page[0] !== tableLeaf || page.readUInt16BE(3) !== 1) return undefined
  let record = page.readUInt16BE(8)
  // Skip the varints of the payload size and the row ID.
  for (let left = 2; left > 0; record++) if ((page[record] ?? 0) < 0x80) left--
  let at = record + (page[record] ?? 0)
  const [, , index = 0, log = 0] = Array.from(page.subarray(record + 1, record + 5), (type) => {
    const bytes = page.subarray(at, at += valueBytes[type] ?? 0)
    return type === 9 ? 1 : Number(BigInt.asIntN(8 * bytes.length, BigInt(`0x0${bytes.toString("hex")}`)))
  })
  return log === 0 ? undefined : { index, log: Math.abs(log) }
}

export class FileGuard {
  readonly #file: string
  readonly #database: DatabaseSync
  /** A read-only descriptor of the main file. */
  readonly descriptor: number
  readonly wal: WalFile
  #rootPage: number | undefined
  #binding: Binding | undefined
  /**
   * The disk ID that SQLite read at open, possibly from the WAL. The main file may have a different ID: an older
   * version installs a snapshot with the sender's disk ID, which stays in the main file until the next checkpoint.
   */
  readonly #ownLog: unknown
  /** The stamp at the last successful check. */
  stamp: Stamp

  constructor(file: string, database: DatabaseSync) {
    this.#file = file
    this.#database = database
    // Run a query first, so that SQLite creates the WAL and its index before `WalFile` opens them.
    this.#findRootPage()
    this.descriptor = openSync(file, "r")
    this.wal = new WalFile(file, Number(database.prepare("PRAGMA main.page_size").get()?.["page_size"]))
    this.stamp = stampOf(file)
    this.#binding = this.#readBinding(this.#read(0, headerBytes))
    this.#ownLog = this.#binding && database.prepare(`SELECT abs(log) AS log FROM ${ownTable}`).get()?.["log"]
  }

  /** Throws `FileReplaced` unless the files are as this connection has left them. */
  check(): void {
    if (this.wal.isTruncated()) throw this.#error("lost frames, because its -wal file was truncated")
    const stamp = stampOf(this.#file)
    if (isSame(stamp, this.stamp)) return
    if (stamp.identity !== this.stamp.identity) throw this.#error("or its -wal or -shm file was deleted or replaced")
    const header = this.#read(0, headerBytes)
    if (!hasAutoVacuum(header) && stamp.size < this.stamp.size || this.#hasLostPage()) {
      throw this.#error("was truncated or overwritten")
    }
    if (hasAutoVacuum(header) && this.#rootPage !== this.#findRootPage()) this.#binding = undefined
    const before = this.#binding
    const now = this.#readBinding(header)
    const isBehind = before !== undefined &&
      (now === undefined || ![before.log, this.#ownLog].includes(now.log) || now.index < before.index)
    if (header[18] !== walMode || isBehind) throw this.#error("was overwritten")
    this.#binding = now
    this.stamp = stamp
  }

  /** Whether the main file has shrunk since the last `check`, or the WAL has lost frames. Cheaper than `check`. */
  mayBeTruncated(): boolean {
    return fstatSync(this.descriptor).size < this.stamp.size || this.wal.isTruncated()
  }

  /**
   * The applied index in the main file alone. It is undefined if the file has no disk ID, or if the internal table has
   * moved.
   */
  readMainIndex(): number | undefined {
    const isEmpty = fstatSync(this.descriptor).size <= this.wal.pageSize
    return isEmpty ? 0 : this.#readBinding(this.#read(0, headerBytes))?.index
  }

  /** Call it only once the database is closed: closing a descriptor releases SQLite's locks. */
  close(): void {
    closeSync(this.descriptor)
    this.wal.close()
  }

  #error(what: string): FileReplaced {
    return new FileReplaced(`${this.#file} ${what} while the node was running`)
  }

  /** Reads the layout without SQLite, whose page count includes uncommitted pages. */
  #hasLostPage(): boolean {
    const readLayout = () => {
      const header = this.#read(0, headerBytes)
      const { checkpointed, pageCount: committed } = this.wal.readIndex()
      const pageCount = Math.min(header.readUInt32BE(28), committed === 0 ? Infinity : committed)
      return { pageSize: Math.max(512, pageSizeIn(header)), pageCount, checkpointed }
    }
    return findLostPage(this.#file, readLayout) !== undefined
  }

  #findRootPage(): number | undefined {
    const row = this.#database.prepare("SELECT rootpage FROM sqlite_schema WHERE name = ?").get(ownTable)
    return this.#rootPage = row && Number(row["rootpage"])
  }

  #readBinding(header: Buffer): Binding | undefined {
    const root = this.#rootPage ?? this.#findRootPage()
    const size = Math.max(512, pageSizeIn(header))
    const binding = root === undefined ? undefined : bindingIn(this.#read((root - 1) * size, size))
    if (binding === undefined || !hasAutoVacuum(header)) return binding
    // Confirm the disk ID. After the root page has moved, the main file has another table there until a checkpoint.
    const isOwn = this.#database.prepare(`SELECT 1 FROM ${ownTable} WHERE abs(log) = ?`).get(binding.log) !== undefined
    return isOwn ? binding : undefined
  }

  #read(position: number, length: number): Buffer {
    const bytes = Buffer.alloc(length)
    readSync(this.descriptor, bytes, 0, length, position)
    return bytes
  }
}
