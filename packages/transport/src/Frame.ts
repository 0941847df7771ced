/**
 * Frames divide the stream of bytes of a connection, and have checksums that show damage.
 *
 *     0      4        5     6         8          12
 *     │ size │ layout │ kind │ header │ checksum │ payload …
 *     │ u32  │ u8     │ u8   │ u16    │ u32      │ size bytes
 *
 * `checksum` is the CRC-32 of the payload. `header` is the low half of the CRC-32 of the six bytes before it, so a
 * damaged size is noticed at once, and not after waiting for bytes that never come. `layout` is the version of this
 * picture. What the payloads mean depends on the protocol, which the nodes agree on in the handshake. The decoder
 * checks the size of a frame before it allocates memory, and holds at most one incomplete frame of a stream.
 *
 * A large frame may come in parts, so that small frames can go between them. The parts carry a second stream of frames,
 * with the same limits. They have no checksum of their own, because the frames inside them have one.
 *
 * @since 0.1.0
 */
import * as Checksum from "effect-raft/shared/Checksum"
import { Buffer } from "node:buffer"
import { crc32 } from "node:zlib"
import { u32At } from "./internal/wire/byteReader.ts"
import { putU32 } from "./internal/wire/byteWriter.ts"
import { WireError } from "./internal/wire/wireError.ts"

/**
 * The version of the layout above.
 *
 * @category limits
 * @since 0.1.0
 */
export const layout = 1

/**
 * The size of the header before each payload.
 *
 * @category limits
 * @since 0.1.0
 */
export const headerBytes = 12

/**
 * What a frame carries. Each type of message has a kind of its own, from `message` on.
 *
 * @category models
 * @since 0.1.0
 */
export const Kind = {
  hello: 1,
  refusal: 2,
  ping: 3,
  pong: 4,
  proof: 5,
  part: 6,
  note: 7,
  introduce: 8,
  message: 16
} as const

/** For up to this many bytes, a checksum in JavaScript is faster than a call of zlib. */
const fewBytes = 128

const checksumOf = (bytes: Uint8Array, start: number, end: number): number =>
  end - start <= fewBytes ? Checksum.crc32(bytes, 0, start, end) : crc32(bytes.subarray(start, end))

const headerCheck = (frame: Uint8Array, offset: number): number => Checksum.crc32(frame, 0, offset, offset + 6) & 0xffff

/** Writes a header, except for the checksum of the payload. */
const putHeader = (head: Uint8Array, kind: number, size: number): void => {
  putU32(head, 0, size)
  head[4] = layout
  head[5] = kind
  const check = headerCheck(head, 0)
  head[6] = check >>> 8
  head[7] = check
}

/**
 * Completes a frame. `head` has room for the header, and then the beginning of the payload. `tail` is the rest of the
 * payload, and is not copied.
 *
 * @category encoding
 * @since 0.1.0
 */
export const seal = (kind: number, head: Buffer, tail?: Uint8Array): ReadonlyArray<Uint8Array> => {
  const start = checksumOf(head, headerBytes, head.length)
  putHeader(head, kind, head.length - headerBytes + (tail?.length ?? 0))
  putU32(head, 8, tail === undefined ? start : crc32(tail, start))
  return tail === undefined ? [head] : [head, tail]
}

/**
 * A frame without a payload.
 *
 * @category encoding
 * @since 0.1.0
 */
export const empty = (kind: number): ReadonlyArray<Uint8Array> => seal(kind, Buffer.alloc(headerBytes))

/**
 * The header of a part of that many bytes.
 *
 * @category encoding
 * @since 0.1.0
 */
export const partHeader = (size: number): Buffer => {
  const header = Buffer.alloc(headerBytes)
  putHeader(header, Kind.part, size)
  return header
}

/**
 * Handles a frame, and answers with an error if the frame is malformed. The payload is a view that nobody writes to
 * later.
 *
 * @category models
 * @since 0.1.0
 */
export type OnFrame = (kind: number, payload: Buffer) => WireError | undefined

/**
 * Finds the frames in a stream that arrives in chunks.
 *
 * @category decoding
 * @since 0.1.0
 */
export class FrameDecoder {
  /** The largest payload, in bytes. May be changed between frames. */
  maxBytes: number
  /**
   * Whether a payload that was handed out is a view of the last chunk. Otherwise the memory of that chunk can be freed.
   */
  isLentOut = false
  /** An incomplete frame: first only its header, then all of it. */
  #partial: Buffer | undefined
  #filled = 0
  /**
   * Decodes the stream inside the parts, once parts are allowed. `#left` is how much of the current part is missing.
   */
  #parts: FrameDecoder | undefined
  #left = 0

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes
  }

  /** Whether the beginning of a frame is there, and its end is not. */
  get isInFrame(): boolean {
    return this.#partial !== undefined || this.#left > 0 || this.#parts?.isInFrame === true
  }

  /** Allows parts from now on. Frames in parts have the same limit as others. */
  expectParts(): void {
    this.#parts = new FrameDecoder(this.maxBytes)
  }

  /** Hands out the frames that end in `chunk`. Must not be called again after an error. */
  push(chunk: Buffer, onFrame: OnFrame): WireError | undefined {
    let offset = 0
    this.isLentOut = false
    while (offset < chunk.length) {
      const taken = this.#left > 0
        ? this.#flow(chunk, offset, onFrame)
        : this.#partial === undefined
        ? this.#begin(chunk, offset, onFrame)
        : this.#continue(chunk, offset, onFrame)
      if (typeof taken !== "number") return taken
      offset += taken
    }
    return undefined
  }

  /** Inside a part: hands its bytes to the decoder of the second stream. */
  #flow(chunk: Buffer, offset: number, onFrame: OnFrame): number | WireError {
    const part = chunk.subarray(offset, offset + this.#left)
    this.#left -= part.length
    const error = this.#parts?.push(part, onFrame)
    this.isLentOut ||= this.#parts?.isLentOut === true
    return error ?? part.length
  }

  #isPart(bytes: Buffer, offset: number): boolean {
    return this.#parts !== undefined && bytes[offset + 5] === Kind.part
  }

  /** At the start of a frame: hands it out if it is complete, and otherwise keeps its beginning. */
  #begin(chunk: Buffer, offset: number, onFrame: OnFrame): number | WireError {
    const available = chunk.length - offset
    if (available < headerBytes) return this.#keep(chunk, offset, headerBytes)
    const size = this.#sizeOf(chunk, offset)
    if (typeof size !== "number") return size
    if (this.#isPart(chunk, offset)) {
      this.#left = size - headerBytes
      return headerBytes
    }
    if (available < size) return this.#keep(chunk, offset, size)
    this.isLentOut = true
    return this.#pass(chunk, offset, size, onFrame) ?? size
  }

  /** Inside an incomplete frame: adds to it, and hands it out once it is complete. */
  #continue(chunk: Buffer, offset: number, onFrame: OnFrame): number | WireError {
    const partial = this.#partial ?? Buffer.alloc(0)
    const taken = chunk.copy(partial, this.#filled, offset)
    this.#filled += taken
    if (this.#filled < partial.length) return taken
    const size = partial.length > headerBytes ? partial.length : this.#sizeOf(partial, 0)
    if (typeof size !== "number") return size
    this.#partial = undefined
    if (this.#isPart(partial, 0)) this.#left = size - headerBytes
    else if (size > partial.length) this.#keep(partial, 0, size)
    else return this.#pass(partial, 0, size, onFrame) ?? taken
    return taken
  }

  /**
   * Allocates `size` bytes for a frame and copies its beginning. Not from Node's pool, because a frame may live long.
   */
  #keep(bytes: Buffer, offset: number, size: number): number {
    this.#partial = Buffer.allocUnsafeSlow(size)
    this.#filled = bytes.copy(this.#partial, 0, offset)
    return this.#filled
  }

  /** Checks and hands out the frame at `offset`, which is complete and has a correct header. */
  #pass(bytes: Buffer, offset: number, size: number, onFrame: OnFrame): WireError | undefined {
    const start = offset + headerBytes
    const end = offset + size
    if (checksumOf(bytes, start, end) !== u32At(bytes, offset + 8)) {
      return new WireError({ reason: "Checksum", detail: "the checksum of a frame does not match" })
    }
    return onFrame(bytes[offset + 5] ?? 0, bytes.subarray(start, end))
  }

  /** The size of the frame at `offset`, with its header. */
  #sizeOf(bytes: Buffer, offset: number): number | WireError {
    const found = bytes[offset + 4]
    if (found !== layout) {
      return new WireError({
        reason: "Version",
        detail: `a frame has layout ${found}, and this node reads layout ${layout}`
      })
    }
    if (headerCheck(bytes, offset) !== (u32At(bytes, offset + 4) & 0xffff)) {
      return new WireError({ reason: "Header", detail: "the checksum of a frame's header does not match" })
    }
    const size = u32At(bytes, offset)
    if (size > this.maxBytes) {
      return new WireError({
        reason: "Length",
        detail: `a frame has ${size} bytes, and at most ${this.maxBytes} are allowed`
      })
    }
    return headerBytes + size
  }
}
