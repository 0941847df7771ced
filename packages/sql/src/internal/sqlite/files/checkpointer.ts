/**
 * Runs the writer's checkpoints in place of SQLite's automatic ones, so that a damaged WAL or WAL index cannot change
 * the main file unnoticed. A checkpoint has three steps:
 *
 * 1. Verify and fsync the WAL, and record its applied index and its pages. See `checkpointRecord.ts`.
 * 2. Let SQLite copy the frames.
 * 3. Verify that the main file has the latest frame of each copied page. This step also runs whenever the WAL index
 *    reports a checkpoint that the writer did not run, because SQLite's count of copied frames has no checksum.
 *
 * Any damage is recorded too, so that the next start rebuilds the database if this process has not rebuilt it.
 */
import type { DatabaseSync } from "node:sqlite"
import { isDeepStrictEqual } from "node:util"
import { CheckpointRecord, isViolated, readApplied, unsatisfiable } from "./checkpointRecord.ts"
import { type FileGuard, FileReplaced } from "./fileGuard.ts"
import { checkpoint, type Frames } from "./wal.ts"
import { isWalMismatched, rootPageOf, writeMarker } from "./walBinding.ts"
import type { WalIndex } from "./walFile.ts"
import { hasPages, WalPages } from "./walPages.ts"

/** A checkpoint is due at SQLite's default number of frames. */
const dueFrames = 1000

/**
 * The WAL length for the next attempt. The interval grows with the WAL, because each attempt records all the WAL's
 * pages.
 */
const retryAt = (frames: number): number => frames + Math.max(250, frames / 8)

/** While commits extend the WAL, the frames that a poll has verified are verified again after this many polls. */
const pollsPerFullCheck = 15

const framesAdded = (before: WalIndex | undefined, { salt, total }: WalIndex): number =>
  Math.max(0, total - (salt === before?.salt ? before.total : 0))

export class Checkpointer {
  readonly #file: string
  readonly #database: DatabaseSync
  readonly #guard: FileGuard
  readonly #record: CheckpointRecord
  #lastAttempt: WalIndex | undefined
  /** The salt of the WAL when this connection last wrote a marker. */
  #boundSalt: number | undefined
  #damage: FileReplaced | undefined
  /** The salt of the WAL that `#pages` and `#copied` describe. */
  #salt: number | undefined
  #pages: WalPages
  /** The number of frames whose checkpoint has been verified. */
  #copied = 0
  /** The applied index at the last commit. */
  #committed = 0
  /** The WAL index at the last commit. */
  #lastCommit: WalIndex | undefined
  /** The number of frames that commits have added since `takeWrittenBytes`. */
  #writtenFrames = 0
  /** The WAL at the last `poll`. */
  #polled: { readonly stamp: string | undefined; readonly index: WalIndex } | undefined
  /** The number of polls in a row that have left out old frames of a changed WAL. */
  #partialPolls = 0

  constructor(file: string, database: DatabaseSync, guard: FileGuard) {
    this.#file = file
    this.#database = database
    this.#guard = guard
    this.#pages = new WalPages(guard.wal.pageSize)
    this.#record = new CheckpointRecord(file)
    database.exec("PRAGMA wal_autocheckpoint = 0")
    const { current } = this.#record
    if (isWalMismatched(file, guard.descriptor)) {
      this.#onDamage(new FileReplaced(`${file} does not match its -wal file`))
    } else if (current.index > 0 && isViolated(current, file, guard.descriptor, readApplied(database))) {
      this.#onDamagedWal()
    } else if (current.pending !== undefined) this.tryRun()
  }

  get isDamaged(): boolean {
    return this.#damage !== undefined
  }

  /** The size of the WAL's committed frames. */
  get committedBytes(): number {
    const { wal } = this.#guard
    return wal.readIndex().total * wal.frameBytes
  }

  /** The size of the frames that commits have added since the last call. */
  takeWrittenBytes(): number {
    const frames = this.#writtenFrames
    this.#writtenFrames = 0
    return frames * this.#guard.wal.frameBytes
  }

  /** Throws `FileReplaced` if the guard, or any earlier check, has found damage. */
  check(): void {
    if (this.#damage !== undefined) throw this.#damage
    try {
      this.#guard.check()
    } catch (error) {
      throw error instanceof FileReplaced ? this.#onDamage(error) : error
    }
  }

  /** Like `check`, but also verifies the committed frames in the last `maxBytes` of the WAL. */
  verify(maxBytes = Number.POSITIVE_INFINITY): void {
    const { wal } = this.#guard
    const index = wal.readIndex()
    this.check()
    this.#verifyCopied(index)
    this.#verifyFrames(Math.max(0, index.total - Math.ceil(maxBytes / wal.frameBytes)), index)
  }

  /**
   * Like `verify`, but reads no frames if nothing has written to the WAL since the last poll. If commits explain the
   * change, it reads only their frames, until the commits pause or a full check is due.
   */
  poll(maxBytes: number): void {
    const { wal } = this.#guard
    const stamp = wal.readStamp()
    const index = wal.readIndex()
    const added = framesAdded(this.#polled?.index, index)
    const isFull = added > 0
      ? ++this.#partialPolls >= pollsPerFullCheck
      : this.#partialPolls > 0 || stamp !== this.#polled?.stamp
    this.verify(isFull ? maxBytes : Math.min(maxBytes, added * wal.frameBytes))
    if (isFull || added === index.total) this.#partialPolls = 0
    this.#polled = { stamp, index }
  }

  /** Copies as much of the WAL as the readers allow. The connection must not be in a transaction. */
  run(): Frames {
    const { wal } = this.#guard
    this.#lastAttempt = wal.readIndex()
    // Check the file first, because a checkpoint would hide a truncation by extending the file with zeros.
    this.check()
    // Query the applied index, because the copy in memory is ahead after a failed commit. The query also makes SQLite
    // repair the WAL index's header.
    const index = readApplied(this.#database)
    const before = wal.readIndex()
    this.#verifyCopied(before)
    if (before.checkpointed === before.total && this.#record.current.pending === undefined) return before
    const scannedEarlier = this.#pages.numbers.length
    const copiedEarlier = this.#copied
    this.#scan(before)
    wal.sync()
    // The internal table's page is left out, because a marker changes it without changing the applied index.
    const rootPage = rootPageOf(this.#database)
    this.#record.save({ index, pending: this.#pages.select((page) => page !== rootPage) })
    const frames = checkpoint(this.#database)
    // Verify the frames of earlier attempts again. They may have been damaged since, and read by statements.
    this.#verifyFrames(copiedEarlier, { ...before, total: Math.min(scannedEarlier, frames.checkpointed) })
    this.#verifyCopied(wal.readIndex())
    if (frames.checkpointed === frames.total) this.#record.save({ index })
    this.check()
    return frames
  }

  /** Like `run`, but never throws. The next `check` reports any damage. */
  tryRun(): void {
    try {
      this.run()
    } catch {
      // As in SQLite, a full disk or another process's lock only postpones the checkpoint.
      this.tryVerify()
    }
  }

  /** Like `verify`, but never throws. The next `check` reports any damage. */
  tryVerify(): void {
    try {
      this.verify()
    } catch {
      // Ignore the error, because `#onDamage` has already recorded any damage.
    }
  }

  /** Binds a new WAL to the main file, and runs a checkpoint if one is due. */
  afterCommit(applied: number): void {
    const index = this.#guard.wal.readIndex()
    this.#verifyCopied(index)
    this.#committed = applied
    this.#writtenFrames += framesAdded(this.#lastCommit, index)
    this.#lastCommit = index
    const { salt, total } = index
    const last = this.#lastAttempt
    if (total > 0 && salt !== this.#boundSalt) this.#bindWal(salt)
    if (total < dueFrames || salt === last?.salt && total < retryAt(last.total)) return
    this.tryRun()
    if (this.#damage !== undefined) throw this.#damage
  }

  close(): void {
    this.#record.close()
  }

  /** See `walBinding.ts`. */
  #bindWal(salt: number): void {
    // Check first, so that the marker never describes a main file that another process has overwritten.
    this.check()
    const header = this.#guard.wal.readHeader()
    if (header === undefined) return
    try {
      writeMarker(this.#database, this.#guard.descriptor, header)
      this.#boundSalt = salt
    } catch {
      // A full disk or another process's lock postpones the marker until the next commit.
    }
  }

  /** Verifies the frames that `#pages` lacks, and adds them. */
  #scan(index: WalIndex): void {
    if (!this.#guard.wal.isIntact(this.#pages.numbers.length, index, this.#pages.add)) throw this.#onDamagedWal()
  }

  /** Verifies that the main file has the frames that SQLite has counted as copied since the last call. */
  #verifyCopied(index: WalIndex): void {
    const { checkpointed, salt, total } = index
    if (salt !== this.#salt) this.#onReset(salt)
    if (checkpointed === this.#copied) return
    const { descriptor, wal } = this.#guard
    const copied = this.#copied
    this.#scan(index)
    // Check the WAL index too. A wrong page number in it makes SQLite overwrite a page that the WAL may not contain.
    const isCopied = checkpointed <= total && wal.isIndexed(copied, this.#pages.numbers.slice(copied, checkpointed)) &&
      hasPages(descriptor, this.#pages.select((_, frame) => frame > copied && frame <= checkpointed))
    if (isCopied) this.#copied = checkpointed
    // Report damage unless another process has committed or reset the WAL meanwhile. A reset first sets `total` to 0.
    else if (total > 0 && isDeepStrictEqual(index, wal.readIndex())) throw this.#onDamagedWal()
  }

  /** Handles a reset of the WAL: verifies that the main file has the last commit, and starts tracking the new WAL. */
  #onReset(salt: number): void {
    this.check()
    if ((this.#guard.readMainIndex() ?? this.#committed) < this.#committed) throw this.#onDamagedWal()
    this.#salt = salt
    this.#pages = new WalPages(this.#guard.wal.pageSize)
    this.#copied = 0
  }

  #verifyFrames(skipped: number, index: WalIndex): void {
    if (!this.#guard.wal.isIntact(skipped, index)) throw this.#onDamagedWal()
  }

  #onDamagedWal(): FileReplaced {
    return this.#onDamage(
      new FileReplaced(`${this.#file} lost frames, because its -wal or -shm file was truncated or corrupted`)
    )
  }

  #onDamage(damage: FileReplaced): FileReplaced {
    try {
      this.#record.save(unsatisfiable)
    } catch {
      // Ignore the error, so that the damage is reported even if the disk rejects writes.
    }
    return this.#damage = damage
  }
}
