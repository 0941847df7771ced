/** The life cycle of a node's database: opening, checkpoints, snapshots, restores, and setting it aside. */
import type { DatabaseSync } from "node:sqlite"
import type { Attachment } from "../../statements/protocol/attachment.ts"
import type { FormatVersion, Position } from "../../statements/protocol/statement.ts"
import { allNames } from "../catalog.ts"
import { CorruptPosition, type Damage, FileReplaced, type Stamp } from "../files/fileGuard.ts"
import { isAdopted } from "../files/inspectFile.ts"
import type { Category } from "../files/setAside.ts"
import { type Frames, truncateWal } from "../files/wal.ts"
import type { Inspection, Replacement, Store } from "../stores/store.ts"
import { Executor } from "./executor.ts"

/** The last applied command and the format version of a state. */
export interface Described extends Position {
  readonly version: FormatVersion
}

/** A database that the node has set aside while it was running. */
export interface SetAside {
  readonly path: string
  readonly category: Category
}

/** Hooks and limits that keep a statement from stopping the node. */
export interface Supervision {
  readonly onEntry?: (index: number) => void
  /** See `OptimisticRunner.onStatement`. */
  readonly onStatement?: (isReplay: boolean) => void
  /** Overrides the limit of `ReplyBudget`. */
  readonly maxReplyBytes?: number
  /** The log indexes whose commands are rejected without running them. */
  readonly skipped?: ReadonlyArray<number>
  /** A monotonic clock in milliseconds, for measuring statements. By default, all durations are 0. */
  readonly now?: () => number
  /** Overrides the SQLite version that the database assumes to run on. */
  readonly sqlite?: string
}

export class StoredDatabase {
  protected readonly supervision: Supervision
  protected readonly store: Store
  /** Opened on first use, so that another application's file can be rejected without changing it. */
  #opened: { readonly database: DatabaseSync; readonly executor: Executor } | undefined
  #setAside: SetAside | undefined
  #isTied = false
  #replacement: Replacement | undefined
  /** Whether any command has been applied since the database was opened. */
  protected hasApplied = false
  /** The applied index at the last attempt to truncate the WAL. */
  #truncatedAt: number | undefined

  constructor(store: Store, supervision: Supervision = {}) {
    this.supervision = supervision
    this.store = store
  }

  protected get database(): DatabaseSync {
    return this.#open().database
  }

  protected get executor(): Executor {
    return this.#open().executor
  }

  /** Examines the stored database without opening it for writing. Must be the first call. */
  inspect(): Inspection {
    return this.store.inspect()
  }

  /**
   * Sets the database aside, so that the next call creates an empty database. Returns the paths of the files that are
   * kept.
   */
  setAside(category: Category): ReadonlyArray<string> {
    this.closeDatabase()
    return this.store.setAside(category)
  }

  /**
   * Binds the database to the log with this disk ID. Returns false if the database is empty. See
   * `sqlite/files/ownership.ts`.
   */
  bindToDisk(log: number): boolean {
    this.#saveDiskId(log)
    return this.executor.appliedIndex.index > 0
  }

  #saveDiskId(log: number): void {
    this.executor.appliedIndex.log = log
    this.store.checkpointer?.afterCommit(this.executor.appliedIndex.index)
  }

  /** The position of the last applied command. */
  position(): Position {
    return this.executor.appliedIndex.now
  }

  /** The applied index, or 0 while the database is not open. */
  get applied(): number {
    return this.#opened?.executor.appliedIndex.index ?? 0
  }

  /** Throws unless the database has applied `index`. A restarted writer receives only the commands after `index`. */
  assertApplied(index: number): void {
    if (index === 0) return
    const { appliedIndex } = this.executor
    if (!appliedIndex.wasIntact) throw new CorruptPosition("its applied index is corrupt")
    if (appliedIndex.index >= index) return
    throw new FileReplaced(
      `the database had applied entry ${index}, but now has entry ${this.applied}: its file or its -wal file was `
        + "deleted or replaced while the node was running"
    )
  }

  /** Marks a diverged database by negating its disk ID. The next restore or startup sets it aside. */
  markForDiscard(): void {
    const { appliedIndex } = this.executor
    this.executor.rollBack()
    this.#saveDiskId(-Math.abs(appliedIndex.log ?? 1))
  }

  /** Makes the current restore set the database aside as `tied`. */
  markAsTied(): void {
    this.#isTied = true
  }

  get #isMarked(): boolean {
    return (this.executor.appliedIndex.log ?? 0) < 0
  }

  /** Returns and clears the record of the file that the last restore set aside. */
  takeSetAside(): SetAside | undefined {
    const moved = this.#setAside
    this.#setAside = undefined
    return moved
  }

  describe(): Described {
    this.executor.rollBack()
    this.store.assertInPlace()
    return { ...this.executor.appliedIndex.now, version: this.executor.version }
  }

  /** The current state as the bytes of a file. A large file needs `sqlite/files/snapshotReader.ts` instead. */
  serialize(): Uint8Array {
    this.executor.rollBack()
    return this.database.serialize()
  }

  /** Copies as much of the WAL to the main file as the readers allow. */
  checkpoint(): Frames {
    this.executor.rollBack()
    return this.store.checkpointer?.run() ?? { checkpointed: 0, total: 0 }
  }

  /** Keeps the current state in the main file until `thaw`. Returns false if an older reader prevents that. */
  freeze(id: number): boolean {
    const { checkpointed, total } = this.checkpoint()
    if (checkpointed === total) this.store.pin(id)
    return checkpointed === total
  }

  /** Ends a `freeze`. Returns false if the freeze was lost because the process has been replaced. */
  thaw(id: number): boolean {
    return this.store.unpin(id)
  }

  /**
   * Whether to truncate a WAL file that exceeds `maxBytes`. A truncation makes the open transaction run again. So while
   * a transaction is open, only committed pages count, and a failed truncation is repeated only after another commit.
   */
  needsWalTruncation(maxBytes: number): boolean {
    if (this.#opened?.database.isTransaction !== true) return true
    return this.applied !== this.#truncatedAt && (this.store.checkpointer?.committedBytes ?? 0) > maxBytes
  }

  /** Empties the WAL. Returns false if a reader has prevented that. */
  truncateWal(): boolean {
    this.#truncatedAt = this.applied
    const { checkpointed, total } = this.checkpoint()
    // Truncate only after a complete checkpoint, because SQLite would copy the remaining frames unverified.
    const isDone = checkpointed === total && truncateWal(this.database)
    this.store.assertInPlace()
    return isDone
  }

  /** Throws `FileReplaced` if another process has changed the files. */
  checkFile(): void {
    if (this.#opened !== undefined) this.store.assertInPlace()
  }

  /** Like `checkFile`, but also verifies the WAL's checksums. See `Checkpointer.verify`. */
  verifyWal(): void {
    if (this.#opened !== undefined) this.store.checkpointer?.verify()
  }

  /** See `Checkpointer.poll`. */
  pollWal(maxBytes: number): void {
    if (this.#opened !== undefined) this.store.checkpointer?.poll(maxBytes)
  }

  /** See `Store.pollWrites`. */
  pollWrites(): boolean {
    return this.#opened !== undefined && this.store.pollWrites?.() === true
  }

  /** See `Store.stamp`. */
  get stamp(): Stamp | undefined {
    return this.store.stamp
  }

  /** Sets a corrupt or replaced database aside, and continues with an empty one for the log with this disk ID. */
  discardDamaged(damage: Damage, log: number): ReadonlyArray<SetAside> {
    const database = this.#opened?.database
    this.#opened = undefined
    // Close a corrupt file before moving it, and a replaced file afterwards. SQLite checkpoints at close only if the
    // file has not moved. Windows cannot move an open database, so there a reader prevents the checkpoint.
    const needsReader = damage === "replaced" && process.platform === "win32"
    if (needsReader) this.#preventFinalCheckpoint()
    if (damage === "corrupt" || needsReader) database?.close()
    const found = damage === "corrupt" ? this.store.inspect().found : undefined
    // Keep the file as `orphaned` unless it was built entirely from the log: it may be the only copy of some data.
    const category = found?.kind === "replica" && !found.isAdopted ? "replaced" : "orphaned"
    const paths = this.store.setAside(category)
    if (database?.isOpen === true) database.close()
    if (log > 0) this.#saveDiskId(log)
    return paths.map((path) => ({ path, category }))
  }

  /**
   * Prepares to replace the database. Returns false if the node is starting and its database already contains
   * everything up to `index`.
   */
  beginRestore(index: number): boolean {
    if (!this.hasApplied && !this.#isMarked && index <= this.executor.appliedIndex.index) return false
    this.#replacement?.discard()
    this.#isTied = false
    this.#replacement = this.store.replacement()
    return true
  }

  writeRestore({ chunks }: Attachment): void {
    for (const chunk of chunks) this.#replacement?.write(chunk)
  }

  /** Replaces the database with the restored one and returns its table names. */
  finishRestore(): ReadonlyArray<string> {
    const marked = this.executor.appliedIndex.log
    const isMarked = this.#isMarked
    const log = marked === null ? null : Math.abs(marked)
    this.store.assertInPlace()
    this.closeDatabase()
    const replacement = this.#replacement
    const losesRows = isAdopted(this.store.inspect().found) && !isAdopted(replacement?.inspect())
    if (isMarked || losesRows || this.#isTied) {
      const category = losesRows ? "orphaned" : this.#isTied ? "tied" : "replaced"
      const [path] = this.store.setAside(category)
      this.#setAside = path === undefined ? undefined : { path, category }
    }
    this.#replacement = undefined
    replacement?.finish(log)
    this.executor.appliedIndex.markAsCopy()
    if (log !== null) this.#saveDiskId(log)
    return allNames(this.database)
  }

  close(): void {
    this.#replacement?.discard()
    if (this.#opened !== undefined && this.store.mayBeDamaged?.() === true) this.#preventFinalCheckpoint()
    this.closeDatabase()
    this.store.close()
  }

  /**
   * Opens a reader, so that SQLite skips the checkpoint at close, which would change a damaged file further.
   */
  #preventFinalCheckpoint(): void {
    try {
      this.store.pin(-1)
    } catch {
      // The file is unreadable, which the next start also detects.
    }
  }

  #open(): { readonly database: DatabaseSync; readonly executor: Executor } {
    if (this.#opened !== undefined) return this.#opened
    const database = this.store.open()
    const executor = new Executor(database, this.supervision.now, this.supervision.sqlite)
    executor.optimistic.onStatement = this.supervision.onStatement
    return this.#opened = { database, executor }
  }

  protected closeDatabase(): void {
    if (this.#opened === undefined) return
    this.#opened.executor.rollBack()
    // Checkpoint first, because SQLite's own checkpoint at close neither records nor verifies what it copies.
    this.store.checkpointer?.tryVerify()
    this.store.checkpointer?.tryRun()
    this.#opened.database.close()
    this.#opened = undefined
  }
}
