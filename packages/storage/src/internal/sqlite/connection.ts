/**
 * A database that this process has locked. It runs in a `DatabaseThread` and does not use Effect.
 *
 * The lock is on a file beside the database, and the system releases it when the process ends. SQLite's own exclusive
 * lock would also exclude readers, so that nobody could inspect or back up a running node.
 */
import { closeSync, existsSync, fsyncSync, openSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { isBusy, lockFile, realPathOf } from "../disk/lockFile.ts"
import { createFile } from "../disk/permissions.ts"
import { faultOfJournal, journalOf, lockOf } from "./databaseFiles.ts"
import { refusalOf, Refused, type Rows, type Statement, Statements } from "./statements.ts"

/** A larger journal is truncated when it is restarted. */
const maxJournalBytes = 16 * 1024 * 1024

/** How many milliseconds to wait for a reader that must recover the journal first. */
export const patience = 5000

export class Connection {
  readonly #file: string
  readonly #database: DatabaseSync
  readonly #held: DatabaseSync
  readonly #statements: Statements

  private constructor(path: string, file: string, database: DatabaseSync, held: DatabaseSync) {
    this.#file = file
    this.#database = database
    this.#held = held
    this.#statements = new Statements(path, database)
  }

  /** Opens and locks the database, or creates it. A database with another mark is left unchanged. */
  static open(path: string, mark: number): Connection {
    // All symbolic links to a database lead to the same lock.
    const file = realPathOf(path)
    const held = acquireLock(path, lockOf(file))
    try {
      const fault = faultOfJournal(file)
      if (fault !== undefined) throw new Refused({ _tag: "Corrupt", ...fault })
      createFile(file)
      return new Connection(path, file, openMarked(path, mark), held)
    } catch (cause) {
      held.close()
      throw cause
    }
  }

  /** Runs the statements in one transaction, which is durable when this returns. Returns the rows of each statement. */
  run(statements: ReadonlyArray<Statement>): ReadonlyArray<Rows> {
    this.#statements.do("BEGIN")
    try {
      const answers = this.#statements.rowsOf(statements)
      this.#statements.do("COMMIT")
      return answers
    } catch (cause) {
      // After some errors SQLite has rolled back already.
      if (this.#database.isTransaction) this.#database.exec("ROLLBACK")
      throw this.#statements.located(cause)
    }
  }

  /**
   * Makes durable what an earlier process left in the journal. SQLite reads the journal after a crash without syncing
   * it, so the system may have its newest transactions only in memory. With `isUnchanged`, the files keep their
   * contents.
   */
  makeDurable(isUnchanged: boolean): void {
    const checkpoint = this.#database.prepare("PRAGMA wal_checkpoint(PASSIVE)")
    const { busy, checkpointed, log } = isUnchanged ? {} : checkpoint.get() ?? {}
    if (busy === 0 && checkpointed === log) return
    // Someone is reading, so a part of the journal must stay.
    const journal = journalOf(this.#file)
    if (!existsSync(journal)) return
    const descriptor = openSync(journal, "r+")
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
      this.#held.close()
    }
  }
}

const acquireLock = (path: string, file: string): DatabaseSync => {
  try {
    return lockFile(file)
  } catch (cause) {
    if (isBusy(cause)) throw new Refused({ _tag: "Locked", path, offset: 0, detail: "it is in use" })
    throw new Refused({ ...refusalOf(file, cause), _tag: "Failed" })
  }
}

const openMarked = (path: string, mark: number): DatabaseSync => {
  const database = new DatabaseSync(path, { timeout: patience })
  try {
    const number = (name: string) => database.prepare(`PRAGMA ${name}`).get()?.[name]
    if (number("schema_version") !== 0 && number("application_id") !== mark) {
      throw new Refused({ _tag: "Corrupt", path, offset: 68, detail: "this is no storage of effect-raft" })
    }
    // The last two settings make macOS write to the disk itself, as `fs.fsync` does.
    database.exec(`
      PRAGMA journal_mode = WAL;
      PRAGMA synchronous = FULL;
      PRAGMA fullfsync = ON;
      PRAGMA checkpoint_fullfsync = ON;
      PRAGMA journal_size_limit = ${maxJournalBytes}`)
    return database
  } catch (cause) {
    database.close()
    throw cause
  }
}
