/** A deterministic binary encoding of SQL values. */
import * as Bytes from "effect-raft/shared/Bytes"
import * as Text from "effect-raft/shared/Text"
import { Buffer } from "node:buffer"
import type { Value } from "./statement.ts"

const isNull = 0
const isInteger = 1
const isDouble = 2
const isBigInt = 3
const isText = 4
const isBytes = 5

/** Scratch space for encoding an eight-byte number. */
const wide = new DataView(new ArrayBuffer(8))

export class Writer extends Bytes.Writer {
  text(value: string): void {
    // The length prefix is known only after encoding. Assume that it takes one byte, as most strings are short.
    const start = this.advance(8 + Bytes.maxBytesPerChar * value.length)
    const written = Text.write(value, this.bytes, start + 1) ?? 0
    if (written < 128) {
      this.bytes[start] = written
      this.at = start + 1 + written
      return
    }
    this.at = start
    this.natural(written)
    this.utf8(value)
  }

  value(value: Value): void {
    if (value === null) return this.byte(isNull)
    if (typeof value === "string") {
      this.byte(isText)
      return this.text(value)
    }
    if (typeof value === "number") return this.#number(value)
    if (typeof value === "bigint") {
      wide.setBigInt64(0, value)
      return this.#wide(isBigInt)
    }
    this.byte(isBytes)
    this.natural(value.length)
    this.raw(value)
  }

  /** Returns the written bytes and resets the writer. Later writes overwrite the returned bytes. */
  take(): Uint8Array<ArrayBuffer> {
    const bytes = this.bytes.subarray(0, this.at)
    this.at = 0
    return bytes
  }

  #number(value: number): void {
    if (Number.isSafeInteger(value) && value >= 0 && !Object.is(value, -0)) {
      this.byte(isInteger)
      return this.natural(value)
    }
    wide.setFloat64(0, value)
    this.#wide(isDouble)
  }

  #wide(kind: number): void {
    const start = this.advance(9)
    const { bytes } = this
    bytes[start] = kind
    for (let i = 0; i < 8; i++) bytes[start + 1 + i] = wide.getUint8(i)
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
  const writer = spare ?? new Writer(512)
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
    let value = 0
    let scale = 1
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
