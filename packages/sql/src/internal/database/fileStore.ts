/**
 * A database in a file, in WAL mode. Other connections read meanwhile.
 *
 * What is durable is the log. After a power cut SQLite may lack the newest commands: it knows which, and gets them
 * again.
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
import type { Copy, Store, Successor } from "./store.ts"

/** Only their owner has any permissions: they contain the application's data. */
const [fileMode, directoryMode] = [0o600, 0o700]

/** How long to wait for another process that writes to the database, in milliseconds. */
export const patience = 5000

/** A larger journal is truncated when SQLite begins it again. */
const maxJournalBytes = 16 * 1024 * 1024

/** How many pages are copied at once. */
const pagesAtOnce = 1000

/** The name of a database that is being written: a copy, or the one that comes next. */
const partOf = (file: string, pin?: number): string => `${file}-raft-part${pin === undefined ? "" : `-${pin}`}`

const syncDirectory = (directory: string): void => {
  // Windows cannot open directories. It journals renames itself.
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
  #newest = 0
  readonly #pinned = new Map<number, DatabaseSync>()

  constructor(file: string) {
    this.#file = file
    mkdirSync(dirname(file), { recursive: true, mode: directoryMode })
    this.#lock = LockFile.lock(`${file}-lock`)
    // What an earlier process has left.
    const [directory, beginning] = [dirname(file), basename(partOf(file))]
    for (const each of readdirSync(directory)) if (each.startsWith(beginning)) rmSync(join(directory, each))
  }

  open(): DatabaseSync {
    if (existsSync(this.#complete)) {
      this.remove()
      renameSync(this.#complete, this.#file)
      syncDirectory(dirname(this.#file))
    }
    createFile(this.#file)
    const database = new DatabaseSync(this.#file, { timeout: patience })
    database.exec(`
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = NORMAL;
      PRAGMA journal_size_limit = ${maxJournalBytes}`)
    return database
  }

  /** The journal goes first: SQLite would apply it to the next database of that name. */
  remove(): void {
    for (const part of ["-wal", "-shm", ""]) rmSync(this.#file + part, { force: true })
  }

  /** Writes a database beside the other one. It gets its last name once all of it is on the disk. */
  successor(): Successor {
    const part = partOf(this.#file)
    const descriptor = openSync(part, "w", fileMode)
    return {
      write: (piece) => {
        for (let at = 0; at < piece.length;) at += writeSync(descriptor, piece, at)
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

  /** A transaction that reads keeps what it sees. */
  pin(): number {
    const database = new DatabaseSync(this.#file, { readOnly: true, timeout: patience })
    database.exec("BEGIN; SELECT 1 FROM sqlite_schema")
    this.#pinned.set(++this.#newest, database)
    return this.#newest
  }

  async copy(pin: number): Promise<Copy> {
    const database = this.#pinned.get(pin)
    if (database === undefined) throw new Error("the database was closed before it was copied")
    const file = partOf(this.#file, pin)
    createFile(file)
    await backup(database, file, { rate: pagesAtOnce })
    return { file }
  }

  unpin(pin: number): void {
    this.#pinned.get(pin)?.close()
    this.#pinned.delete(pin)
    rmSync(partOf(this.#file, pin), { force: true })
  }

  close(): void {
    for (const pin of this.#pinned.keys()) this.unpin(pin)
    this.#lock.close()
  }

  /** A complete database that is to take the place of the other one. */
  get #complete(): string {
    return `${this.#file}-raft-next`
  }
}

/** Never opens a file that exists: to close it again would release SQLite's locks. */
const createFile = (file: string): void => {
  if (!existsSync(file)) closeSync(openSync(file, "wx", fileMode))
}
