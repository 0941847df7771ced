/**
 * Direct writes, which bypass the page cache. One call writes the data and makes it durable (`O_DIRECT` and `O_DSYNC`).
 *
 * A normal write makes the system allocate a page for every 4 KiB of the log, copy into it, and search for dirty pages
 * at the next sync. For large batches this takes longer than the disk itself. The pages also stay in memory although
 * nobody reads them.
 *
 * Direct writes need whole blocks and aligned memory. So this class keeps the last block of the log in memory and
 * writes it again with the next records, followed by zeros. The system drops its cached copies of these blocks, so
 * normal reads see the new data.
 *
 * Some systems and file systems do not support direct writes. They refuse the first one, and the log then uses normal
 * writes.
 */
import type { StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import { codeOf } from "../errorCodes.ts"

/** Bytes to append to a file. */
export interface Addition {
  readonly pieces: ReadonlyArray<Uint8Array>
  /** The total size of the pieces. */
  readonly size: number
  /** How many bytes must be written. The others are written only if there is room for them. */
  readonly needed: number
}

const block = 4096
/** The size of the largest direct write. A larger batch is written normally. */
const most = 1024 * 1024

/** The memory of a resizable buffer begins at a page boundary. */
const aligned = (size: number): Buffer => Buffer.from(new ArrayBuffer(size, { maxByteLength: size }))

/** The error of a write that wrote nothing. */
export const full = (): Error => new Error("the disk is full")

type Failed = (cause: unknown, position: number) => StorageError

export class DirectIo {
  readonly #path: string
  readonly #failed: Failed
  #isPossible = "O_DIRECT" in fs.constants
  #descriptor: number | undefined
  #memory: Buffer = Buffer.alloc(0)
  /** The position in the file of the blocks in `#memory`, and their size. */
  #start = 0
  #size = 0
  /** How many bytes of `#memory` must be written. There may be no room for the rest. */
  #needed = 0

  constructor(path: string, failed: Failed) {
    this.#path = path
    this.#failed = failed
  }

  /**
   * Prepares a write at `position`, behind which the file contains only zeros. Returns false if the caller must write
   * normally.
   */
  prepare({ needed, pieces, size }: Addition, position: number): boolean {
    const offset = position % block
    const start = position - offset
    const length = Math.ceil((offset + size) / block) * block
    if (!this.#isPossible || length > most || !this.#loadFirstBlock(start, offset)) {
      this.#size = 0
      return false
    }
    let end = offset
    for (const piece of pieces) {
      this.#memory.set(piece, end)
      end += piece.length
    }
    this.#memory.fill(0, end, length)
    this.#start = start
    this.#size = length
    this.#needed = offset + needed
    return true
  }

  /** Whether direct writes work here, as far as it is known. */
  get isPossible(): boolean {
    return this.#isPossible
  }

  /** Writes the prepared bytes by blocking calls. If this fails and `isPossible` is false now, write them normally. */
  writeNow(): StorageError | undefined {
    const descriptor = this.#descriptor ?? 0
    for (let done = 0; done < this.#needed;) {
      try {
        const count = fs.writeSync(descriptor, this.#memory, done, this.#size - done, this.#start + done)
        if (count === 0) throw full()
        done += count
      } catch (cause) {
        if (!this.#retries(cause)) return this.#failed(cause, this.#start)
      }
    }
    return undefined
  }

  /** Writes the prepared bytes in the thread pool. */
  readonly write: Effect.Effect<void, StorageError> = Effect.uninterruptible(Effect.callback((resume) => {
    const writeFrom = (done: number): void => {
      const left = this.#size - done
      fs.write(this.#descriptor ?? 0, this.#memory, done, left, this.#start + done, (error, count) => {
        const cause = error ?? (count === 0 ? full() : undefined)
        if (cause === undefined && done + count >= this.#needed) resume(Effect.void)
        else if (cause === undefined) writeFrom(done + count)
        else if (this.#retries(cause)) writeFrom(done)
        else resume(Effect.fail(this.#failed(cause, this.#start)))
      })
    }
    writeFrom(0)
  }))

  /** Decides what to do after an error. Returns whether to write again. */
  #retries(cause: unknown): boolean {
    const code = codeOf(cause)
    const least = Math.ceil(this.#needed / block) * block
    // There is no room for all the zeros, but perhaps for the records.
    if ((code === "ENOSPC" || code === "EDQUOT") && this.#size > least) {
      this.#size = least
      return true
    }
    // Some file systems accept the flag and then refuse blocks of this size. Nothing was written.
    if (code === "EINVAL") this.#isPossible = false
    return false
  }

  close(): void {
    if (this.#descriptor !== undefined) fs.closeSync(this.#descriptor)
    this.#descriptor = undefined
    this.#isPossible = false
  }

  /**
   * Puts the existing bytes of the first block at the beginning of the memory. Returns false if direct writes do not
   * work.
   */
  #loadFirstBlock(start: number, offset: number): boolean {
    const at = start - this.#start
    if (offset > 0 && at >= 0 && at + block <= this.#size) {
      this.#memory.copyWithin(0, at, at + offset)
      return true
    }
    try {
      const { O_DIRECT, O_DSYNC, O_RDWR } = fs.constants
      this.#descriptor ??= fs.openSync(this.#path, O_RDWR | O_DIRECT | O_DSYNC)
      if (this.#memory.length === 0) this.#memory = aligned(most)
      if (offset > 0) fs.readSync(this.#descriptor, this.#memory, 0, block, start)
      return true
    } catch {
      // If the disk itself is broken, the normal write will report it.
      this.#isPossible = false
      return false
    }
  }
}
