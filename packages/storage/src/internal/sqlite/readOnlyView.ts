/**
 * A read-only, point-in-time view of a database. It writes nothing to the database's directory, which may be read-only.
 *
 * If a node has the database open, the node's later changes stay in the WAL file until the view closes.
 */
import { existsSync, statSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { pathToFileURL } from "node:url"
import { isLocked } from "../disk/lockFile.ts"
import { busyTimeout } from "./connection.ts"
import { type Corruption, findCorruptPages, findWalCorruption, lockOf, walFileOf } from "./databaseFiles.ts"
import { FailureError, type Rows, type Statement, Statements } from "./statements.ts"
import * as WalCheck from "./walCheck.ts"

export class ReadOnlyView {
  readonly #path: string
  readonly #database: DatabaseSync
  readonly #statements: Statements
  /** The fingerprint of the files, if no node has the database open. */
  readonly #idleFingerprint: string | undefined

  constructor(path: string) {
    this.#path = path
    this.#idleFingerprint = isLocked(lockOf(path)) ? undefined : fingerprintOf(path)
    this.#database = this.#idleFingerprint === undefined
      ? new DatabaseSync(path, { readOnly: true, timeout: busyTimeout })
      : openIdle(path)
    this.#statements = new Statements(path, this.#database)
    try {
      this.#database.exec("BEGIN; PRAGMA schema_version")
    } catch (cause) {
      this.#database.close()
      throw cause
    }
  }

  run(statements: ReadonlyArray<Statement>): ReadonlyArray<Rows> {
    let results: ReadonlyArray<Rows> | undefined
    let cause: unknown
    try {
      results = this.#statements.rowsOf(statements)
    } catch (thrown) {
      cause = thrown
    }
    // Fail if a node has opened the idle database since the view was created, because the rows may be inconsistent.
    if (
      this.#idleFingerprint !== undefined &&
      (isLocked(lockOf(this.#path)) || fingerprintOf(this.#path) !== this.#idleFingerprint)
    ) {
      const detail = "a node was started on it during the inspection"
      throw new FailureError({ _tag: "Locked", path: this.#path, offset: 0, detail })
    }
    if (results === undefined) throw this.#statements.located(cause)
    return results
  }

  /** Returns the first corruption in the WAL file, and up to `limit` corrupt pages. */
  examine(limit: number): ReadonlyArray<Corruption> {
    const corruption = findWalCorruption(this.#path)
    return [...(corruption === undefined ? [] : [corruption]), ...findCorruptPages(this.#database, this.#path, limit)]
  }

  close(): void {
    this.#database.close()
  }
}

/** A fingerprint that changes on every write to the database. */
const fingerprintOf = (path: string): string =>
  [path, walFileOf(path)].filter((file) => existsSync(file)).map((file) => {
    const { mtimeMs, size } = statSync(file)
    return `${size} ${mtimeMs}`
  }).join()

/**
 * Opens the database of a stopped node. Avoids the `-shm` file, to which SQLite normally writes its WAL index. If the
 * WAL has no transactions, SQLite's `immutable` option is enough. Otherwise exclusive locking mode keeps the index in
 * private memory, and the `unix-none` VFS ensures that no lock is actually taken.
 */
const openIdle = (path: string): DatabaseSync => {
  const urlWith = (parameter: string) => new URL(`?${parameter}`, pathToFileURL(path))
  if (!WalCheck.examine(walFileOf(path)).hasTransactions) {
    return new DatabaseSync(urlWith("immutable=1"), { readOnly: true })
  }
  if (process.platform === "win32") return new DatabaseSync(path, { readOnly: true, timeout: busyTimeout })
  const database = new DatabaseSync(urlWith("vfs=unix-none"), { readOnly: true })
  database.exec("PRAGMA locking_mode = EXCLUSIVE")
  return database
}
