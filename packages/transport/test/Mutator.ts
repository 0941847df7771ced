/**
 * A fuzzing mutator that produces nearly valid messages: it replaces numbers, falsifies lengths, and computes checksums
 * over corrupt content.
 *
 * All mutations happen in one buffer, which makes a million inputs cheap.
 */
import { headerBytes, layout } from "@effect-raft/transport/Frame"
import { crc32 } from "node:zlib"

/** A seeded random number generator, many times faster than the engine's, which allocates a pair per number. */
export class Rng {
  #state: number

  constructor(seed: number) {
    this.#state = (seed ^ 0x9e37_79b9) | 1
  }

  /** An integer from 0 up to, but not including, `limit`. */
  below(limit: number): number {
    let state = this.#state
    state ^= state << 13
    state ^= state >>> 17
    state ^= state << 5
    this.#state = state
    return (state >>> 0) % limit
  }

  pick<A>(choices: ReadonlyArray<A>): A {
    const choice = choices[this.below(choices.length)]
    if (choice === undefined) throw new Error("nothing to choose from")
    return choice
  }
}

/** Boundary values for bytes and for the halves of eight-byte numbers. */
const boundaryBytes = [0, 1, 0x1f, 0x20, 0x7f, 0x80, 0xff]
const boundaryWords = [0, 1, 2, 5, 0xff, 0xffff, 0x1f_ffff, 0x20_0000, 0x7fff_ffff, 0xffff_ffff]

export class Mutator {
  readonly #rng: Rng
  readonly #buffer = Buffer.alloc(256 * 1024)

  constructor(rng: Rng) {
    this.#rng = rng
  }

  /** Returns a copy of the payload with one to four mutations. The next call overwrites it. */
  payload(good: Buffer): Buffer {
    let size = good.copy(this.#buffer, headerBytes)
    for (let count = 1 + this.#rng.below(4); count > 0; count--) size = this.#mutate(size, good)
    return this.#buffer.subarray(headerBytes, headerBytes + size)
  }

  /** Returns a mutated payload as a frame with correct checksums, sometimes with a wrong size or kind. */
  sealed(kind: number, good: Buffer): Buffer {
    const payload = this.payload(good)
    const frame = this.#buffer.subarray(0, headerBytes + payload.length)
    frame.writeUInt32BE(this.#rng.below(20) === 0 ? this.#rng.pick(boundaryWords) : payload.length, 0)
    frame.writeUInt8(layout, 4)
    frame.writeUInt8(this.#rng.below(20) === 0 ? this.#rng.below(256) : kind, 5)
    frame.writeUInt16BE(crc32(frame.subarray(0, 6)) & 0xffff, 6)
    frame.writeUInt32BE(crc32(payload), 8)
    return frame
  }

  /** Mutates the first `size` bytes of the payload, and returns the new size. */
  #mutate(size: number, good: Buffer): number {
    const [rng, buffer] = [this.#rng, this.#buffer]
    const at = headerBytes + rng.below(size + 1)
    switch (rng.below(8)) {
      case 0:
        buffer[at] = rng.below(256)
        break
      case 1:
        buffer[at] = rng.pick(boundaryBytes)
        break
      case 2:
        buffer.writeUInt32BE(rng.pick(boundaryWords), at)
        break
      // The sender's ID is followed by eight-byte numbers.
      case 3: {
        const number = headerBytes + 1 + (good[0] ?? 0) + 8 * rng.below(12)
        buffer.writeUInt32BE(rng.pick(boundaryWords), number + 4 * rng.below(2))
        break
      }
      // Adds or subtracts one, to produce off-by-one counts.
      case 4:
        buffer[at] = (buffer[at] ?? 0) + (rng.below(2) === 0 ? 1 : 255)
        break
      case 5:
        return at - headerBytes
      case 6: {
        const more = Math.min(1 + rng.below(40), buffer.length - headerBytes - size - 64)
        buffer.copyWithin(headerBytes + size, headerBytes, headerBytes + more)
        return size + more
      }
      default: {
        const gone = Math.min(headerBytes + size, at + 1 + rng.below(9))
        buffer.copyWithin(at, gone, headerBytes + size)
        return size - (gone - at)
      }
    }
    return size
  }
}
