/**
 * A `Store` backed by a file in WAL mode, which allows concurrent readers.
 *
 * Durability comes from the Raft log. After a power failure SQLite may lose the latest commands; they are applied
 * again, starting from the stored applied index.
 */
import * as LockFile from "@effect-raft/storage/LockFile"
import {
  closeSync,
  existsSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  writeSync
} from "node:fs"
import { basename, dirname, join } from "node:path"
import { backup, DatabaseSync } from "node:sqlite"
import type { Copy, Replacement, Store } from "./store.ts"

/** Owner-only permissions, because the files contain application data. */
const [fileMode, directoryMode] = [0o600, 0o700]

/** How long to wait for another process's write lock, in milliseconds. */
export const busyTimeout = 5000

/** SQLite truncates a larger WAL file when it resets it. */
const maxJournalBytes = 16 * 1024 * 1024

/** The number of pages copied per backup step. */
const pagesPerStep = 1000

/** The temporary file for a snapshot copy or an incoming restore. */
const temporaryPath = (file: string, pin?: number): string => `${file}-raft-part${pin === undefined ? "" : `-${pin}`}`

const syncDirectory = (directory: string): void => {
  // Windows cannot open directories, and journals renames itself.
  if (process.platform === "win32") return
  const descriptor = openSync(directory, "r")
  try {
    fsyncSync(descriptor)
  } finally {
    closeSync(descriptor)
  }
}

export class FileStore implements Store {
  readonly #file: string
  readonly #lock: DatabaseSync
  #lastId = 0
  readonly #pinned = new Map<number, DatabaseSync>()

  constructor(file: string) {
    this.#file = file
    mkdirSync(dirname(file), { recursive: true, mode: directoryMode })
    this.#lock = LockFile.lock(`${file}-lock`)
    // Remove temporary files left by a previous process.
    const [directory, prefix] = [dirname(file), basename(temporaryPath(file))]
    for (const each of readdirSync(directory)) if (each.startsWith(prefix)) rmSync(join(directory, each))
  }

  open(): DatabaseSync {
    if (existsSync(this.#complete)) {
      this.remove()
      renameSync(this.#complete, this.#file)
      syncDirectory(dirname(this.#file))
    }
    createFile(this.#file)
    const database = new DatabaseSync(this.#file, { timeout: busyTimeout })
    database.exec(`
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = NORMAL;
      PRAGMA journal_size_limit = ${maxJournalBytes}`)
    return database
  }

  /** Removes the WAL file first, because SQLite would apply it to the next database with this name. */
  remove(): void {
    for (const part of ["-wal", "-shm", ""]) rmSync(this.#file + part, { force: true })
  }

  /** Writes the replacement to a temporary file, and renames it once it is complete and fsynced. */
  replacement(): Replacement {
    const part = temporaryPath(this.#file)
    const descriptor = openSync(part, "w", fileMode)
    return {
      write: (chunk) => {
        for (let at = 0; at < chunk.length;) at += writeSync(descriptor, chunk, at)
      },
      finish: () => {
        fsyncSync(descriptor)
        closeSync(descriptor)
        renameSync(part, this.#complete)
        syncDirectory(dirname(part))
      },
      discard: () => {
        closeSync(descriptor)
        rmSync(part, { force: true })
      }
    }
  }

  /** Pins the state by holding a read transaction open. */
  pin(): number {
    const database = new DatabaseSync(this.#file, { readOnly: true, timeout: busyTimeout })
    database.exec("BEGIN; SELECT 1 FROM sqlite_schema")
    this.#pinned.set(++this.#lastId, database)
    return this.#lastId
  }

  async copy(pin: number): Promise<Copy> {
    const database = this.#pinned.get(pin)
    if (database === undefined) throw new Error("the database was closed before it was copied")
    const file = temporaryPath(this.#file, pin)
    createFile(file)
    await backup(database, file, { rate: pagesPerStep })
    return { file }
  }

  unpin(pin: number): void {
    this.#pinned.get(pin)?.close()
    this.#pinned.delete(pin)
    rmSync(temporaryPath(this.#file, pin), { force: true })
  }

  close(): void {
    for (const pin of this.#pinned.keys()) this.unpin(pin)
    this.#lock.close()
  }

  /** The path of a complete replacement, which the next `open` installs. */
  get #complete(): string {
    return `${this.#file}-raft-next`
  }
}

/** Never opens an existing file, because closing the descriptor would release SQLite's locks. */
const createFile = (file: string): void => {
  if (!existsSync(file)) closeSync(openSync(file, "wx", fileMode))
}
