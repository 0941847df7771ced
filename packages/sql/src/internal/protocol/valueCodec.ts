/** A deterministic binary encoding of SQL values. */
import * as Bytes from "effect-raft/shared/Bytes"
import * as Text from "effect-raft/shared/Text"
import { Buffer } from "node:buffer"
import type { Value } from "./statement.ts"

const [isNull, isInteger, isDouble, isBigInt, isText, isBytes] = [0, 1, 2, 3, 4, 5] as const

export class Writer {
  #bytes = new Uint8Array(512)
  #view = new DataView(this.#bytes.buffer)
  #at = 0

  byte(value: number): void {
    this.#reserve(1)
    this.#bytes[this.#at++] = value
  }

  /** Writes an integer from 0 to 2^53 as a varint. */
  natural(value: number): void {
    this.#reserve(8)
    this.#at = Bytes.putVarint(this.#bytes, this.#at, value)
  }

  text(value: string): void {
    // The length prefix is known only after encoding. Assume that it takes one byte, as most strings are short.
    const start = this.#at
    this.#reserve(8 + 3 * value.length)
    const written = Text.write(value, this.#bytes, start + 1) ?? 0
    if (written < 128) {
      this.#bytes[start] = written
      this.#at = start + 1 + written
      return
    }
    this.natural(written)
    this.#at += Text.write(value, this.#bytes, this.#at) ?? 0
  }

  value(value: Value): void {
    if (value === null) return this.byte(isNull)
    if (typeof value === "string") {
      this.byte(isText)
      return this.text(value)
    }
    if (typeof value === "number") return this.#number(value)
    if (typeof value === "bigint") {
      this.byte(isBigInt)
      this.#reserve(8)
      this.#view.setBigInt64(this.#at, value)
      this.#at += 8
      return
    }
    this.byte(isBytes)
    this.natural(value.length)
    this.#reserve(value.length)
    this.#bytes.set(value, this.#at)
    this.#at += value.length
  }

  /** Returns the written bytes and resets the writer. Later writes overwrite the returned bytes. */
  take(): Uint8Array<ArrayBuffer> {
    const bytes = this.#bytes.subarray(0, this.#at)
    this.#at = 0
    return bytes
  }

  #number(value: number): void {
    if (Number.isSafeInteger(value) && value >= 0 && !Object.is(value, -0)) {
      this.byte(isInteger)
      return this.natural(value)
    }
    this.byte(isDouble)
    this.#reserve(8)
    this.#view.setFloat64(this.#at, value)
    this.#at += 8
  }

  #reserve(size: number): void {
    if (this.#at + size <= this.#bytes.length) return
    const larger = new Uint8Array(2 * (this.#at + size))
    larger.set(this.#bytes)
    this.#bytes = larger
    this.#view = new DataView(larger.buffer)
  }
}

/** The largest buffer that `written` keeps for reuse. */
const maxReusedBytes = 64 * 1024

let spare: Writer | undefined

/**
 * Returns the bytes that `write` produces. The next call overwrites them: the buffer is reused, because allocating one
 * would take longer than encoding a statement.
 */
export const written = (write: (writer: Writer) => void): Uint8Array<ArrayBuffer> => {
  const writer = spare ?? new Writer()
  spare = undefined
  write(writer)
  const bytes = writer.take()
  if (bytes.buffer.byteLength <= maxReusedBytes) spare = writer
  return bytes
}

/** Decodes the output of a `Writer`. Throws a `RangeError` on truncated input. */
export class Reader {
  readonly #bytes: Buffer
  #at = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length
  }

  byte(): number {
    return this.#bytes[this.#move(1)] ?? 0
  }

  natural(): number {
    let [value, scale] = [0, 1]
    for (;;) {
      const next = this.byte()
      value += next % 128 * scale
      if (next < 128) return value
      scale *= 128
    }
  }

  text(): string {
    return this.#bytes.toString("utf8", this.#move(this.natural()), this.#at)
  }

  /** Reads a count followed by that many items. Each item takes at least one byte. */
  list<A>(read: (reader: Reader) => A): Array<A> {
    const length = this.natural()
    this.#need(length)
    const items: Array<A> = []
    while (items.length < length) items.push(read(this))
    return items
  }

  value(): Value {
    const kind = this.byte()
    switch (kind) {
      case isNull:
        return null
      case isInteger:
        return this.natural()
      case isDouble:
        return this.#bytes.readDoubleBE(this.#move(8))
      case isBigInt:
        return this.#bytes.readBigInt64BE(this.#move(8))
      case isText:
        return this.text()
      case isBytes:
        return new Uint8Array(this.#bytes.subarray(this.#move(this.natural()), this.#at))
    }
    throw new RangeError(`unknown value kind ${kind}`)
  }

  /** Advances by `length` bytes and returns the previous offset. */
  #move(length: number): number {
    this.#need(length)
    this.#at += length
    return this.#at - length
  }

  #need(length: number): void {
    if (!(this.#at + length <= this.#bytes.length)) throw new RangeError("unexpected end of input")
  }
}
