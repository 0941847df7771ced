/**
 * Accumulates commands in their log entry encoding.
 *
 * String commands are concatenated and encoded in one call, which is twice as fast as encoding them individually. A
 * command therefore needs no allocation of its own, and one copy extracts the whole batch.
 */
import * as Entries from "../../Entries.ts"
import * as Bytes from "../../shared/Bytes.ts"
import type { Rows } from "./entryFormat.ts"

/** The buffer's initial size, and the maximum size that it retains after a large batch, in bytes. */
const initialBytes = 16 * 1024
const maxRetainedBytes = 1024 * 1024

/** Roughly how many characters are encoded per call. Kept low, because each call reserves 3 bytes per character. */
const maxUnencodedLength = 4 * 1024

const kind = String.fromCharCode(Entries.Kind.command)

export class CommandBuffer {
  private readonly writer = new Bytes.Writer(initialBytes)
  /** String commands that are not encoded yet, each prefixed with its entry kind. */
  private unencoded = ""
  /** The end offset of each entry. For `unencoded` entries, one byte per character is assumed. */
  private ends: Array<number> = []

  get count(): number {
    return this.ends.length
  }

  add(command: Uint8Array | string): void {
    if (typeof command === "string") {
      this.unencoded += kind + command
      this.ends.push(this.writer.at + this.unencoded.length)
      if (this.unencoded.length > maxUnencodedLength) this.encode()
      return
    }
    this.encode()
    this.writer.byte(Entries.Kind.command)
    this.writer.raw(command)
    this.ends.push(this.writer.at)
  }

  /** Returns the batch and starts the next one. */
  endBatch(): Rows {
    this.encode()
    const { writer } = this
    const rows = { bytes: writer.bytes.slice(0, writer.at), ends: this.ends }
    if (writer.bytes.length > maxRetainedBytes) writer.bytes = new Uint8Array(initialBytes)
    writer.at = 0
    this.ends = []
    return rows
  }

  private encode(): void {
    const { writer: { at: start }, unencoded: { length } } = this
    if (length === 0) return
    this.writer.utf8(this.unencoded)
    this.unencoded = ""
    if (this.writer.at > start + length) this.correctEnds(start)
  }

  /** Corrects the end offsets after `start` for multi-byte characters. */
  private correctEnds(start: number): void {
    const { ends, writer: { bytes: memory } } = this
    let characters = start
    let at = start
    for (let i = ends.findIndex((end) => end > start); i < ends.length; i++) {
      const end = ends[i] ?? 0
      while (characters < end) {
        const byte = memory[at] ?? 0
        const bytes = byte < 0x80 ? 1 : byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4
        // A four-byte character is two UTF-16 code units.
        characters += bytes === 4 ? 2 : 1
        at += bytes
      }
      ends[i] = at
    }
  }
}
