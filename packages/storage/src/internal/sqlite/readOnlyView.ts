/**
 * A database as it is at one moment, for reading. It changes nothing in the database's directory, which may be
 * read-only.
 *
 * While a node has the database open, its later changes stay in the journal as long as the view is open.
 */
import { existsSync, statSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { pathToFileURL } from "node:url"
import { isLocked } from "../disk/lockFile.ts"
import { patience } from "./connection.ts"
import { type Fault, faultOfJournal, faultsOfPages, journalOf, lockOf } from "./databaseFiles.ts"
import { Refused, type Rows, type Statement, Statements } from "./statements.ts"
import * as WalCheck from "./walCheck.ts"

export class ReadOnlyView {
  readonly #path: string
  readonly #database: DatabaseSync
  readonly #statements: Statements
  /** The state of the files, if no node has the database open. */
  readonly #idle: string | undefined

  constructor(path: string) {
    this.#path = path
    this.#idle = isLocked(lockOf(path)) ? undefined : stateOf(path)
    this.#database = this.#idle === undefined
      ? new DatabaseSync(path, { readOnly: true, timeout: patience })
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
    let answers: ReadonlyArray<Rows> | undefined
    let cause: unknown
    try {
      answers = this.#statements.rowsOf(statements)
    } catch (thrown) {
      cause = thrown
    }
    // The result may be wrong, because a node was changing the database.
    if (this.#idle !== undefined && (isLocked(lockOf(this.#path)) || stateOf(this.#path) !== this.#idle)) {
      const detail = "a node was started on it during the inspection"
      throw new Refused({ _tag: "Locked", path: this.#path, offset: 0, detail })
    }
    if (answers === undefined) throw this.#statements.located(cause)
    return answers
  }

  /** Returns the first faults of the journal and of the pages, at most `most` of the latter. */
  examine(most: number): ReadonlyArray<Fault> {
    const fault = faultOfJournal(this.#path)
    return [...(fault === undefined ? [] : [fault]), ...faultsOfPages(this.#database, this.#path, most)]
  }

  close(): void {
    this.#database.close()
  }
}

/** Changes whenever someone writes to the database. */
const stateOf = (path: string): string =>
  [path, journalOf(path)].filter((file) => existsSync(file)).map((file) => {
    const { mtimeMs, size } = statSync(file)
    return `${size} ${mtimeMs}`
  }).join()

/**
 * Opens a database that no node has open. Normally SQLite would create or change a file beside it, for sharing the
 * index of the journal with other processes. Without a transaction in the journal, `immutable` avoids this. Otherwise
 * SQLite keeps that index in its own memory if it believes that it has locked the database: `unix-none` does not lock
 * anything.
 */
const openIdle = (path: string): DatabaseSync => {
  const place = (parameter: string) => new URL(`?${parameter}`, pathToFileURL(path))
  if (!WalCheck.examine(journalOf(path)).hasTransactions) {
    return new DatabaseSync(place("immutable=1"), { readOnly: true })
  }
  if (process.platform === "win32") return new DatabaseSync(path, { readOnly: true, timeout: patience })
  const database = new DatabaseSync(place("vfs=unix-none"), { readOnly: true })
  database.exec("PRAGMA locking_mode = EXCLUSIVE")
  return database
}
