/**
 * A buffered file reader with a sliding window, for scanning a large log with little memory.
 *
 * Bytes in the window are available synchronously. Returned buffers are views that stay valid until the window moves.
 */
import type { StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { type File, readAll } from "./file.ts"

export class BufferedReader {
  readonly file: File
  /** The size of the file when it was opened. */
  readonly size: number
  readonly #width: number
  /** The window's backing buffer, reused when the window moves. */
  #memory: Buffer = Buffer.alloc(0)
  #bytes: Buffer = this.#memory
  #start = 0

  constructor(file: File, size: number, width: number) {
    this.file = file
    this.size = size
    this.#width = width
  }

  /** Returns `length` bytes at `offset` if all of them are in the window. */
  peek(offset: number, length: number): Buffer | undefined {
    const from = offset - this.#start
    if (from < 0 || from + length > this.#bytes.length) return undefined
    return this.#bytes.subarray(from, from + length)
  }

  /** Returns `length` bytes at `offset`, or fewer at the end of the file. */
  at(offset: number, length: number): Effect.Effect<Buffer, StorageError> {
    const available = Math.max(0, Math.min(length, this.size - offset))
    const buffered = this.peek(offset, available)
    return buffered === undefined ? this.#move(offset, available) : Effect.succeed(buffered)
  }

  /** Discards the buffered bytes, so that they are read from the file again. */
  invalidate(): void {
    this.#bytes = this.#bytes.subarray(0, 0)
  }

  /**
   * Returns the rest of the window from `offset` on. The result has at least `length` bytes, unless the file ends
   * first.
   */
  from(offset: number, length: number): Effect.Effect<Buffer, StorageError> {
    const end = this.#start + this.#bytes.length
    return this.at(offset, Math.max(length, offset >= this.#start && offset < end ? end - offset : this.#width))
  }

  #move(offset: number, length: number): Effect.Effect<Buffer, StorageError> {
    const size = Math.min(Math.max(length, this.#width), this.size - offset)
    if (this.#memory.length < size) this.#memory = Buffer.allocUnsafe(size)
    const bytes = this.#memory.subarray(0, size)
    return Effect.map(readAll(this.file, bytes, offset), (count) => {
      this.#bytes = bytes.subarray(0, count)
      this.#start = offset
      return this.#bytes.subarray(0, length)
    })
  }
}
