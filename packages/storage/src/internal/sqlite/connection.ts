/**
 * A connection to a database that this process has locked. It runs in the worker thread and does not use Effect.
 *
 * The lock is on a separate file next to the database, and is released when the process exits. SQLite's own exclusive
 * lock would also block readers, which would prevent inspecting or backing up a running node.
 */
import { closeSync, existsSync, fsyncSync, openSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { isBusy, lockFile, realPathOf } from "../disk/lockFile.ts"
import { createFile } from "../disk/permissions.ts"
import { findWalCorruption, lockOf, walFileOf } from "./databaseFiles.ts"
import { FailureError, failureOf, type Rows, type Statement, Statements } from "./statements.ts"

/** A larger WAL file is truncated to this size when SQLite resets it. */
const maxWalBytes = 16 * 1024 * 1024

/** The time in milliseconds to wait for a reader that is running WAL recovery. */
export const busyTimeout = 5000

export class Connection {
  readonly #file: string
  readonly #database: DatabaseSync
  readonly #lock: DatabaseSync
  readonly #statements: Statements

  private constructor(path: string, file: string, database: DatabaseSync, lock: DatabaseSync) {
    this.#file = file
    this.#database = database
    this.#lock = lock
    this.#statements = new Statements(path, database)
  }

  /** Opens or creates the database, and locks it. A database with another application ID is left unchanged. */
  static open(path: string, applicationId: number): Connection {
    // Resolve symbolic links, so that all paths to a database share one lock.
    const file = realPathOf(path)
    const lock = acquireLock(path, lockOf(file))
    try {
      const corruption = findWalCorruption(file)
      if (corruption !== undefined) throw new FailureError({ _tag: "Corrupt", ...corruption })
      createFile(file)
      return new Connection(path, file, openChecked(path, applicationId), lock)
    } catch (cause) {
      lock.close()
      throw cause
    }
  }

  /** Runs the statements in one transaction, which is durable when this returns. Returns the rows of each statement. */
  run(statements: ReadonlyArray<Statement>): ReadonlyArray<Rows> {
    this.#statements.do("BEGIN")
    try {
      const results = this.#statements.rowsOf(statements)
      this.#statements.do("COMMIT")
      return results
    } catch (cause) {
      // Roll back only if the transaction is still open. After some errors, SQLite rolls back by itself.
      if (this.#database.isTransaction) this.#database.exec("ROLLBACK")
      throw this.#statements.located(cause)
    }
  }

  /**
   * Fsyncs the transactions that an earlier process left in the WAL file. SQLite recovers the WAL without fsyncing it,
   * so the latest transactions may be only in the page cache. `preserveFiles` skips the checkpoint, so that the file
   * contents do not change.
   */
  makeDurable(preserveFiles: boolean): void {
    const checkpoint = this.#database.prepare("PRAGMA wal_checkpoint(PASSIVE)")
    const { busy, checkpointed, log } = preserveFiles ? {} : checkpoint.get() ?? {}
    if (busy === 0 && checkpointed === log) return
    // Part of the WAL was not checkpointed, for example because of a reader, so fsync the WAL file itself.
    const walFile = walFileOf(this.#file)
    if (!existsSync(walFile)) return
    const descriptor = openSync(walFile, "r+")
    try {
      fsyncSync(descriptor)
    } finally {
      closeSync(descriptor)
    }
  }

  close(): void {
    try {
      this.#database.close()
    } finally {
      this.#lock.close()
    }
  }
}

const acquireLock = (path: string, file: string): DatabaseSync => {
  try {
    return lockFile(file)
  } catch (cause) {
    if (isBusy(cause)) throw new FailureError({ _tag: "Locked", path, offset: 0, detail: "it is in use" })
    throw new FailureError({ ...failureOf(file, cause), _tag: "Failed" })
  }
}

const openChecked = (path: string, applicationId: number): DatabaseSync => {
  const database = new DatabaseSync(path, { timeout: busyTimeout })
  try {
    const pragma = (name: string) => database.prepare(`PRAGMA ${name}`).get()?.[name]
    if (pragma("schema_version") !== 0 && pragma("application_id") !== applicationId) {
      throw new FailureError({ _tag: "Corrupt", path, offset: 68, detail: "not an effect-raft database" })
    }
    // The two `fullfsync` settings make macOS flush the drive's cache, as `fs.fsync` does.
    database.exec(`
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = FULL;
      PRAGMA fullfsync = ON;
      PRAGMA checkpoint_fullfsync = ON;
      PRAGMA journal_size_limit = ${maxWalBytes}`)
    return database
  } catch (cause) {
    database.close()
    throw cause
  }
}
