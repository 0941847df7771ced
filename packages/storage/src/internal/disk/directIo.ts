/**
 * Direct I/O for the WAL. One call writes the data and makes it durable, bypassing the page cache (`O_DIRECT` and
 * `O_DSYNC`).
 *
 * For a buffered write, the kernel allocates a page per 4 KiB, copies into it, and searches for dirty pages at the next
 * fsync. For large batches this takes longer than the disk write. The pages also stay in memory without being read.
 *
 * Direct I/O requires whole blocks and aligned memory. This class therefore keeps the last block of the log in memory.
 * Each write consists of that block's existing bytes, the new records, and zero padding. The kernel drops its cached
 * copies of these blocks, so buffered reads see the new data.
 *
 * If the operating system or file system rejects the first direct write, the log falls back to buffered writes.
 */
import type { StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import { codeOf } from "../errorCodes.ts"

/** Bytes to append to a file. */
export interface Append {
  readonly buffers: ReadonlyArray<Uint8Array>
  /** The total size of the buffers. */
  readonly size: number
  /** The number of bytes that must be written. The rest is padding, written only if the disk has space. */
  readonly needed: number
}

const block = 4096
/** The maximum size of a direct write. Larger batches use buffered writes. */
const maxWriteBytes = 1024 * 1024

/** Allocates aligned memory: a resizable `ArrayBuffer` starts at a page boundary. */
const aligned = (size: number): Buffer => Buffer.from(new ArrayBuffer(size, { maxByteLength: size }))

/** The error for a write that made no progress. */
export const diskFull = (): Error => new Error("the disk is full")

type Failed = (cause: unknown, position: number) => StorageError

export class DirectIo {
  readonly #path: string
  readonly #failed: Failed
  #isPossible = "O_DIRECT" in fs.constants
  #descriptor: number | undefined
  #memory: Buffer = Buffer.alloc(0)
  /** The file offset and size of the blocks in `#memory`. */
  #start = 0
  #size = 0
  /** The number of bytes in `#memory` that must be written. The rest is padding, which a full disk may reject. */
  #needed = 0

  constructor(path: string, failed: Failed) {
    this.#path = path
    this.#failed = failed
  }

  /**
   * Prepares a write at `position`. The file must contain only zeros from that offset on. Returns false if the caller
   * must use a buffered write.
   */
  prepare({ needed, buffers, size }: Append, position: number): boolean {
    const offset = position % block
    const start = position - offset
    const length = Math.ceil((offset + size) / block) * block
    if (!this.#isPossible || length > maxWriteBytes || !this.#loadFirstBlock(start, offset)) {
      this.#size = 0
      return false
    }
    let end = offset
    for (const buffer of buffers) {
      this.#memory.set(buffer, end)
      end += buffer.length
    }
    this.#memory.fill(0, end, length)
    this.#start = start
    this.#size = length
    this.#needed = offset + needed
    return true
  }

  /** False once direct I/O is known to be unsupported. */
  get isPossible(): boolean {
    return this.#isPossible
  }

  /**
   * Writes the prepared bytes synchronously. If `isPossible` is false after a failure, the caller must retry with a
   * buffered write.
   */
  writeNow(): StorageError | undefined {
    const descriptor = this.#descriptor ?? 0
    for (let done = 0; done < this.#needed;) {
      try {
        const count = fs.writeSync(descriptor, this.#memory, done, this.#size - done, this.#start + done)
        if (count === 0) throw diskFull()
        done += count
      } catch (cause) {
        if (!this.#shouldRetry(cause)) return this.#failed(cause, this.#start)
      }
    }
    return undefined
  }

  /** Writes the prepared bytes in the thread pool. */
  readonly write: Effect.Effect<void, StorageError> = Effect.uninterruptible(Effect.callback((resume) => {
    const writeFrom = (done: number): void => {
      const left = this.#size - done
      fs.write(this.#descriptor ?? 0, this.#memory, done, left, this.#start + done, (error, count) => {
        const cause = error ?? (count === 0 ? diskFull() : undefined)
        if (cause === undefined && done + count >= this.#needed) resume(Effect.void)
        else if (cause === undefined) writeFrom(done + count)
        else if (this.#shouldRetry(cause)) writeFrom(done)
        else resume(Effect.fail(this.#failed(cause, this.#start)))
      })
    }
    writeFrom(0)
  }))

  /** Handles a write error. Returns whether to retry. */
  #shouldRetry(cause: unknown): boolean {
    const code = codeOf(cause)
    const minSize = Math.ceil(this.#needed / block) * block
    // If the disk is full, retry without the preallocated zeros, because the records alone might fit.
    if ((code === "ENOSPC" || code === "EDQUOT") && this.#size > minSize) {
      this.#size = minSize
      return true
    }
    // Disable direct I/O if the file system accepts `O_DIRECT` but rejects this block size. Nothing was written.
    if (code === "EINVAL") this.#isPossible = false
    return false
  }

  close(): void {
    if (this.#descriptor !== undefined) fs.closeSync(this.#descriptor)
    this.#descriptor = undefined
    this.#isPossible = false
  }

  /**
   * Loads the existing bytes of the first block into the start of `#memory`. Returns false if direct I/O is
   * unsupported.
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
      if (this.#memory.length === 0) this.#memory = aligned(maxWriteBytes)
      if (offset > 0) fs.readSync(this.#descriptor, this.#memory, 0, block, start)
      return true
    } catch {
      // Fall back to a buffered write, which reports the error if the disk itself has failed.
      this.#isPossible = false
      return false
    }
  }
}
