/** Building blocks of the binary formats. */
import * as Text from "./Text.ts"

/** Copies the chunks into a new array. Its buffer holds nothing else, so it can be transferred. */
export const concat = (chunks: ReadonlyArray<Uint8Array>): Uint8Array<ArrayBuffer> => {
  const whole = new Uint8Array(chunks.reduce((sum, chunk) => sum + chunk.length, 0))
  let at = 0
  for (const chunk of chunks) {
    whole.set(chunk, at)
    at += chunk.length
  }
  return whole
}

/** Whether a value is a typed array of any realm with one byte per item, such as a `Buffer` or an `Int8Array`. */
export const isByteView = (value: unknown): value is Uint8Array => Text.isBytes(value) && value.BYTES_PER_ELEMENT === 1

/** Copies bytes into a buffer of their own. A `Buffer` stays one, although its own `slice` would share the memory. */
export const copy = (bytes: Uint8Array): Uint8Array => Uint8Array.prototype.slice.call(bytes)

/** The maximum number of UTF-8 bytes per UTF-16 code unit. */
export const maxBytesPerChar = 3

/** A write cursor. Each format adds its own encodings of numbers and strings. */
export class Writer {
  // Optimization: without `declare`, each field would first be set to undefined, and later accesses would be slower.
  declare bytes: Uint8Array<ArrayBuffer>
  /** The offset of the next write. */
  declare at: number
  declare private readonly isFixed: boolean

  /**
   * Given a capacity, the writer grows as needed. Given a buffer, a write that does not fit throws. Writing begins at
   * `start`, and earlier bytes can be filled in later.
   */
  constructor(memory: number | Uint8Array<ArrayBuffer>, start = 0) {
    this.isFixed = typeof memory !== "number"
    this.bytes = typeof memory === "number" ? new Uint8Array(memory) : memory
    this.at = start
  }

  /** Skips `size` bytes for the caller to fill, and returns their offset. This may replace `bytes`. */
  advance(size: number): number {
    const { at } = this
    if (at + size > this.bytes.length) this.grow(at + size)
    this.at = at + size
    return at
  }

  byte(value: number): void {
    const at = this.advance(1)
    this.bytes[at] = value
  }

  /** Writes an integer from 0 to 2⁵³ as a varint (LEB128). Needs room for eight bytes. */
  natural(value: number): void {
    let at = this.advance(8)
    const { bytes } = this
    let rest = value
    for (; rest >= 128; rest = Math.floor(rest / 128)) bytes[at++] = rest % 128 + 128
    bytes[at] = rest
    this.at = at + 1
  }

  raw(value: Uint8Array): void {
    const start = this.advance(value.length)
    this.bytes.set(value, start)
  }

  /** Writes a string without its length. Needs room for `maxBytesPerChar` bytes per character. */
  utf8(value: string): void {
    const start = this.advance(value.length * maxBytesPerChar)
    this.at = start + (Text.write(value, this.bytes, start) ?? 0)
  }

  private grow(end: number): void {
    const { bytes } = this
    if (this.isFixed) throw new RangeError(`${end} bytes do not fit in a buffer of ${bytes.length}`)
    // Optimization: at least doubling the capacity keeps appends amortized O(1).
    this.bytes = new Uint8Array(end + bytes.length)
    this.bytes.set(bytes.subarray(0, this.at))
  }
}
