import { assert, describe, it } from "@effect/vitest"
import { Reader, Writer } from "../../../src/internal/disk/bytes.ts"

describe("encoded numbers", () => {
  it("match Node's encoding up to the maximum value, and round-trip", () => {
    const small = [0, 1, 255, 256, 65_535, 2 ** 24, 2 ** 31, 2 ** 32 - 1]
    const large = [...small, 2 ** 32, 2 ** 32 + 1, 2 ** 40 + 257, Number.MAX_SAFE_INTEGER]
    const writer = new Writer(1 + small.length * 4 + large.length * 8)
    const expected = Buffer.alloc(writer.bytes.length)
    writer.byte(200)
    let at = expected.writeUInt8(200)
    for (const value of small) {
      writer.uint32(value)
      at = expected.writeUInt32LE(value, at)
    }
    for (const value of large) {
      writer.integer(value)
      at = Number(expected.writeBigUInt64LE(BigInt(value), at))
    }

    assert.deepStrictEqual<Uint8Array>(writer.bytes, expected)
    const reader = new Reader(expected)
    assert.deepStrictEqual([reader.uint8(), ...small.map(() => reader.uint32())], [200, ...small])
    assert.deepStrictEqual(large.map(() => reader.integer()), large)
  })

  it("can be written later at a reserved offset", () => {
    const writer = new Writer(9, 4)
    writer.uint32(7)
    writer.byte(9)
    writer.at = 0
    writer.uint32(5)

    assert.deepStrictEqual([...writer.bytes], [5, 0, 0, 0, 7, 0, 0, 0, 9])
  })
})
