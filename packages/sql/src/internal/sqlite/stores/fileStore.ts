/**
 * A `Store` backed by a file in WAL mode, which allows concurrent readers.
 *
 * Durability comes from the Raft log. After a power failure SQLite may lose the latest commands; they are applied
 * again, starting from the stored applied index.
 */
import * as LockFile from "@effect-raft/storage/LockFile"
import { syncDirectory } from "@effect-raft/storage/shared/DirectorySync"
import {
  closeSync,
  existsSync,
  fsyncSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  writeSync
} from "node:fs"
import { basename, dirname, join, resolve } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { ownTable } from "../determinism/authorizer.ts"
import { Checkpointer } from "../files/checkpointer.ts"
import { recordPath } from "../files/checkpointRecord.ts"
import { FileGuard, type Stamp } from "../files/fileGuard.ts"
import { inspectFile, sizeOfFile } from "../files/inspectFile.ts"
import { type Category, setAside } from "../files/setAside.ts"
import { WriteDetector } from "../files/writeDetector.ts"
import { assertPagesIntact } from "../integrity/integrity.ts"
import { runStatement } from "../runStatement.ts"
import type { Inspection, Replacement, Store } from "./store.ts"

/** Owner-only permissions, because the files contain application data. */
const fileMode = 0o600
const directoryMode = 0o700

/** How long to wait for another process's write lock, in milliseconds. */
export const busyTimeout = 5000

/** The size to which SQLite truncates a larger WAL file when it resets the WAL. */
const maxJournalBytes = 16 * 1024 * 1024

/** The temporary file for an incoming restore. */
const temporaryPath = (file: string): string => `${file}-raft-part`

/** Matches the suffix after `temporaryPath(file)` in the names of temporary databases and their journals. */
const temporarySuffix = /^(-\d+)?(-wal|-shm|-journal)?$/

/**
 * Follows symbolic links as SQLite does, so that renames affect the database and not the link. The target need not
 * exist.
 */
export const targetOf = (path: string, maxLinks = 40): string => {
  const directory = realpathSync(dirname(path))
  const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true
  if (!isLink) return join(directory, basename(path))
  if (maxLinks === 0) throw new Error(`${path} is a loop of symbolic links`)
  return targetOf(resolve(directory, readlinkSync(path)), maxLinks - 1)
}

export class FileStore implements Store {
  readonly #file: string
  readonly #lock: DatabaseSync
  #guard: FileGuard | undefined
  #detector: WriteDetector | undefined
  checkpointer: Checkpointer | undefined
  #hasOpened = false
  readonly #pinned = new Map<number, DatabaseSync>()
  /** The IDs of pins on a file that `compact` has replaced. Nothing writes to that file again. */
  readonly #superseded = new Set<number>()

  constructor(file: string) {
    mkdirSync(dirname(file), { recursive: true, mode: directoryMode })
    this.#file = targetOf(file)
    this.#lock = LockFile.lock(`${this.#file}-lock`)
  }

  inspect(): Inspection {
    const isPending = !existsSync(this.#file) && existsSync(this.#complete)
    return {
      found: inspectFile(isPending ? this.#complete : this.#file),
      hasStrayJournal: sizeOfFile(this.#file) === 0 && sizeOfFile(`${this.#file}-wal`) > 0
    }
  }

  open(): DatabaseSync {
    if (!this.#hasOpened) this.#removeTemporaryFiles()
    this.#hasOpened = true
    this.#release()
    if (existsSync(this.#complete) || sizeOfFile(this.#file) === 0) this.#removeRecord()
    if (existsSync(this.#complete)) {
      // Delete the WAL first, because SQLite would apply it to the next database with this name.
      for (const part of ["-wal", "-shm"]) rmSync(this.#file + part, { force: true })
      renameSync(this.#complete, this.#file)
      syncDirectory(dirname(this.#file))
    }
    createFile(this.#file)
    const database = new DatabaseSync(this.#file, { timeout: busyTimeout })
    database.exec(`
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = NORMAL;
      PRAGMA journal_size_limit = ${maxJournalBytes}`)
    this.#guard = new FileGuard(this.#file, database)
    this.#detector = new WriteDetector(this.#file, database)
    this.checkpointer = new Checkpointer(this.#file, database, this.#guard)
    return database
  }

  /** Removes the checkpoint record durably, so that it can never apply to the next database with this name. */
  #removeRecord(): void {
    if (!existsSync(recordPath(this.#file))) return
    rmSync(recordPath(this.#file))
    syncDirectory(dirname(this.#file))
  }

  /** Removes the temporary files of a previous process. */
  #removeTemporaryFiles(): void {
    const directory = dirname(this.#file)
    const prefix = basename(temporaryPath(this.#file))
    for (const each of readdirSync(directory, { withFileTypes: true })) {
      const isTemporary = each.name.startsWith(prefix) && temporarySuffix.test(each.name.slice(prefix.length))
      if (isTemporary && !each.isDirectory()) rmSync(join(directory, each.name))
    }
  }

  setAside(category: Category): ReadonlyArray<string> {
    // Windows cannot rename a file that a connection has open.
    for (const id of this.#pinned.keys()) this.unpin(id)
    const sources = [this.#file, this.#complete].filter((path) => existsSync(path) || existsSync(`${path}-wal`))
    const paths = sources.map((source) => setAside(source, this.#file, category))
    syncDirectory(dirname(this.#file))
    return paths
  }

  assertInPlace(): void {
    this.checkpointer?.check()
  }

  mayBeDamaged(): boolean {
    return this.checkpointer?.isDamaged === true || this.#guard?.mayBeTruncated() === true
  }

  pollWrites(): boolean {
    return this.#detector?.poll() === true
  }

  get stamp(): Stamp | undefined {
    return this.#guard?.stamp
  }

  /** Writes the replacement to a temporary file, and renames it once it is complete and fsynced. */
  replacement(): Replacement {
    const part = temporaryPath(this.#file)
    const descriptor = openSync(part, "w", fileMode)
    return {
      write: (chunk) => {
        for (let at = 0; at < chunk.length;) at += writeSync(descriptor, chunk, at)
      },
      inspect: () => inspectFile(part),
      finish: (log) => {
        fsyncSync(descriptor)
        closeSync(descriptor)
        prepareReplacement(part, log)
        renameSync(part, this.#complete)
        syncDirectory(dirname(part))
      },
      discard: () => {
        closeSync(descriptor)
        rmSync(part, { force: true })
      }
    }
  }

  compact(database: DatabaseSync): void {
    this.#assertPagesIntact()
    const part = `${temporaryPath(this.#file)}-0`
    const descriptor = openSync(part, "w", fileMode)
    try {
      runStatement(database.prepare("VACUUM INTO ?"), part)
      this.checkpointer?.verify()
      prepareReplacement(part)
      fsyncSync(descriptor)
      renameSync(part, this.#complete)
      syncDirectory(dirname(part))
    } catch (error) {
      // Delete the copy. The current database stays in use, and the next `open` must not replace it.
      rmSync(this.#complete, { force: true })
      throw error
    } finally {
      closeSync(descriptor)
      rmSync(part, { force: true })
    }
    for (const id of this.#pinned.keys()) this.#superseded.add(id)
  }

  /** The check needs its own connection, because it changes a pragma. */
  #assertPagesIntact(): void {
    using reader = this.#openReader()
    assertPagesIntact(reader)
  }

  #openReader(): DatabaseSync {
    return new DatabaseSync(this.#file, { readOnly: true, timeout: busyTimeout })
  }

  pin(id: number): void {
    const database = this.#openReader()
    this.#pinned.set(id, database)
    database.exec("BEGIN; SELECT 1 FROM sqlite_schema")
  }

  unpin(id: number): boolean {
    this.#pinned.get(id)?.close()
    return this.#pinned.delete(id) || this.#superseded.delete(id)
  }

  close(): void {
    // Remove the checkpoint record if the WAL is gone. SQLite deletes the WAL only once the main file is complete.
    const isComplete = this.checkpointer?.isDamaged === false && !existsSync(`${this.#file}-wal`)
    this.#release()
    if (isComplete) this.#removeRecord()
    this.#lock.close()
  }

  #release(): void {
    for (const id of this.#pinned.keys()) this.unpin(id)
    this.#guard?.close()
    this.#detector?.close()
    this.checkpointer?.close()
    this.#guard = this.#detector = this.checkpointer = undefined
  }

  /** The path of a complete replacement, which the next `open` installs. */
  get #complete(): string {
    return `${this.#file}-raft-next`
  }
}

/**
 * Puts a file in WAL mode before it is installed, because afterwards any reader could block that change. `log` replaces
 * the sender's disk ID, so that the file is still recognized after a crash during a restore.
 */
const prepareReplacement = (file: string, log?: number | null): void => {
  using database = new DatabaseSync(file)
  if (log !== undefined) runStatement(database.prepare(`UPDATE ${ownTable} SET log = ?`), log)
  database.exec("PRAGMA journal_mode = WAL")
}

/** Creates the file if it is missing. Opening and closing an existing file would release SQLite's locks. */
const createFile = (file: string): void => {
  if (!existsSync(file)) closeSync(openSync(file, "wx", fileMode))
}
