/** Splits a byte stream into lines. Oversized lines are dropped. */
import { Buffer } from "node:buffer"

/** The maximum line length, in bytes: several times the largest command, which base64 inflates by a third. */
export const maxLineBytes = 64 * 1024 * 1024

const newline = 10

export class Lines {
  readonly #maxBytes: number
  /** The chunks of the incomplete line. */
  #chunks: Array<Uint8Array> = []
  #size = 0

  constructor(maxBytes = maxLineBytes) {
    this.#maxBytes = maxBytes
  }

  /** Adds bytes, and calls `each` with every line that they complete. */
  push(chunk: Uint8Array, each: (line: string) => void): void {
    let start = 0
    for (let end = chunk.indexOf(newline); end >= 0; end = chunk.indexOf(newline, start)) {
      this.#append(chunk.subarray(start, end))
      start = end + 1
      const line = Buffer.concat(this.#chunks).toString("utf8").trim()
      this.#chunks = []
      this.#size = 0
      if (line !== "") each(line)
    }
    this.#append(chunk.subarray(start))
  }

  #append(chunk: Uint8Array): void {
    if (chunk.length === 0) return
    this.#size += chunk.length
    // Discards an oversized line.
    if (this.#size <= this.#maxBytes) this.#chunks.push(chunk)
    else this.#chunks = []
  }
}
