/**
 * Runs the writer's checkpoints in place of SQLite's automatic ones, so that a damaged WAL cannot change the main file
 * unnoticed. A checkpoint has three steps:
 *
 * 1. Fsync the WAL, and record the applied index. See `checkpointRecord.ts`.
 * 2. Let SQLite copy the frames.
 * 3. Verify the copied frames. Verifying them earlier would miss damage during the copy. If the process crashes first,
 *    recovery stops at the damaged frame. The applied index is then below the recorded index, which reveals the damage.
 *
 * Any damage is recorded too, so that the next start rebuilds the database if this process does not.
 */
import type { DatabaseSync } from "node:sqlite"
import { ownTable } from "../determinism/authorizer.ts"
import { CheckpointRecord, isMet, unsatisfiable } from "./checkpointRecord.ts"
import { type FileGuard, FileReplaced } from "./fileGuard.ts"
import { checkpoint, CheckpointBusy, type Frames } from "./wal.ts"
import { isWalMismatched, writeMarker } from "./walBinding.ts"
import type { WalIndex } from "./walFile.ts"

/** A checkpoint is due at SQLite's default number of frames, and again every `retryFrames` until the WAL is reset. */
const [dueFrames, retryFrames] = [1000, 250] as const

export class Checkpointer {
  readonly #file: string
  readonly #database: DatabaseSync
  readonly #guard: FileGuard
  readonly #record: CheckpointRecord
  #lastAttempt: WalIndex | undefined
  /** The salt of the WAL when this connection last wrote a marker. */
  #boundSalt: number | undefined
  #damage: FileReplaced | undefined

  constructor(file: string, database: DatabaseSync, guard: FileGuard) {
    this.#file = file
    this.#database = database
    this.#guard = guard
    this.#record = new CheckpointRecord(file)
    database.exec("PRAGMA wal_autocheckpoint = 0")
    const { current } = this.#record
    if (isWalMismatched(file, guard.descriptor)) {
      this.#onDamage(new FileReplaced(`${file} does not match its -wal file`))
    } else if (current.index > 0 && !isMet(current, file, this.#readApplied())) this.#onDamagedWal()
    else if (current.needsWal) this.tryRun()
  }

  get isDamaged(): boolean {
    return this.#damage !== undefined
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
    this.#verifyFrames(Math.max(0, index.total - Math.ceil(maxBytes / wal.frameBytes)), index)
  }

  /** Copies as much of the WAL as the readers allow. The connection must not be in a transaction. */
  run(): Frames {
    const { wal } = this.#guard
    const before = this.#lastAttempt = wal.readIndex()
    // A checkpoint would hide a truncation of the main file, because it extends the file with zeros.
    this.check()
    const wasInterrupted = this.#record.current.needsWal
    if (before.checkpointed === before.total && !wasInterrupted) return before
    const index = this.#readApplied()
    wal.sync()
    const frames = this.#copyFrames(index)
    this.#verifyFrames(wasInterrupted ? 0 : before.checkpointed, { ...before, total: frames.checkpointed })
    // A partial checkpoint skips the page of the applied index, because every later commit has rewritten that page.
    // If the WAL is then lost, the main file's index is below the recorded index, so `needsWal` is unnecessary.
    if (!wasInterrupted || frames.checkpointed === frames.total) this.#record.save({ index, needsWal: false })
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
      // Damage is recorded before it is thrown.
    }
  }

  /** Binds a new WAL to the main file, and runs a checkpoint if one is due. */
  afterCommit(): void {
    const [{ salt, total }, last] = [this.#guard.wal.readIndex(), this.#lastAttempt]
    if (total > 0 && salt !== this.#boundSalt) this.#bindWal(salt)
    if (total < dueFrames || salt === last?.salt && total < last.total + retryFrames) return
    this.tryRun()
    if (this.#damage !== undefined) throw this.#damage
  }

  close(): void {
    this.#record.close()
  }

  /** See `walBinding.ts`. */
  #bindWal(salt: number): void {
    // The marker must not describe a main file that another process has overwritten.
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

  #copyFrames(index: number): Frames {
    const { needsWal } = this.#record.current
    this.#record.save({ index, needsWal: true })
    try {
      return checkpoint(this.#database)
    } catch (error) {
      // The other process may empty the WAL, which must not count as damage.
      if (error instanceof CheckpointBusy) this.#record.save({ index, needsWal })
      throw error
    }
  }

  /** Reads the committed index, because the index in memory is ahead after a failed commit. */
  #readApplied(): number {
    const row = this.#database.prepare(`SELECT CAST(position AS REAL) AS position FROM ${ownTable} WHERE id = 0`).get()
    return Number(row?.["position"] ?? 0)
  }

  #verifyFrames(skipped: number, index: WalIndex): void {
    if (!this.#guard.wal.isIntact(skipped, index)) throw this.#onDamagedWal()
  }

  #onDamagedWal(): FileReplaced {
    return this.#onDamage(
      new FileReplaced(`${this.#file} lost frames, because its -wal file was truncated or corrupted`)
    )
  }

  #onDamage(damage: FileReplaced): FileReplaced {
    try {
      this.#record.save(unsatisfiable)
    } catch {
      // The damage must be reported even if the disk rejects writes.
    }
    return this.#damage = damage
  }
}
