/**
 * Little-endian binary encoding of numbers and strings for the file formats.
 *
 * A `Writer` fills a fixed-size buffer. A `Reader` validates every value: after an out-of-bounds read or an unsafe
 * integer, it sets `damaged` and returns zeros. Check `damaged` once at the end.
 */
import * as Bytes from "effect-raft/shared/Bytes"

const high = 2 ** 32

export class Writer extends Bytes.Writer {
  /** Starts writing at `start`. Earlier bytes can be filled in later. */
  constructor(size: number, start = 0) {
    super(Buffer.allocUnsafe(size), start)
  }

  /** Writes byte by byte, which is faster than `Buffer.writeUInt32LE`. Each log record has about a dozen numbers. */
  uint32(value: number): void {
    const { at, bytes } = this
    bytes[at] = value
    bytes[at + 1] = value >>> 8
    bytes[at + 2] = value >>> 16
    bytes[at + 3] = value >>> 24
    this.at = at + 4
  }

  /** Writes an integer from 0 to 2^53 - 1. */
  integer(value: number): void {
    this.uint32(value)
    this.uint32(value / high)
  }

  string(value: string): void {
    const encoded = Buffer.from(value)
    this.uint32(encoded.length)
    this.raw(encoded)
  }
}

/** The number of bytes that `Writer.string` writes. */
export const stringSize = (value: string): number => 4 + Buffer.byteLength(value)

export class Reader {
  readonly #bytes: Buffer
  readonly #end: number
  #at: number
  #damaged = false

  constructor(bytes: Buffer, start = 0, end: number = bytes.length) {
    this.#bytes = bytes
    this.#at = start
    this.#end = end
  }

  get damaged(): boolean {
    return this.#damaged
  }

  /** The number of unread bytes. */
  get left(): number {
    return this.#end - this.#at
  }

  /** Advances by `size` bytes if that many remain. */
  #take(size: number): boolean {
    if (this.#damaged || size > this.left) this.#damaged = true
    else this.#at += size
    return !this.#damaged
  }

  uint8(): number {
    return this.#take(1) ? this.#bytes.readUInt8(this.#at - 1) : 0
  }

  uint32(): number {
    return this.#take(4) ? this.#bytes.readUInt32LE(this.#at - 4) : 0
  }

  integer(): number {
    if (!this.#take(8)) return 0
    const value = this.#bytes.readUInt32LE(this.#at - 8) + this.#bytes.readUInt32LE(this.#at - 4) * high
    if (!Number.isSafeInteger(value)) this.#damaged = true
    return this.#damaged ? 0 : value
  }

  string(): string {
    const size = this.uint32()
    return this.#take(size) ? this.#bytes.toString("utf8", this.#at - size, this.#at) : ""
  }

  /** Returns the next `size` bytes as a view. */
  raw(size: number): Buffer {
    return this.#take(size) ? this.#bytes.subarray(this.#at - size, this.#at) : this.#bytes.subarray(0, 0)
  }

  markDamaged(): void {
    this.#damaged = true
  }

  /** Reads a count and then that many items. Stops at the end of the input. */
  list<A>(item: () => A): Array<A> {
    const count = this.uint32()
    const items: Array<A> = []
    for (let index = 0; index < count && !this.#damaged; index++) items.push(item())
    return items
  }

  /** Returns all unread bytes as a view. */
  rest(): Buffer {
    const rest = this.#bytes.subarray(this.#at, this.#end)
    this.#at = this.#end
    return rest
  }
}
