/**
 * CRC-32 with the polynomial of zlib. It detects damage, not manipulation.
 *
 * @since 0.1.0
 */

const table = Uint32Array.from({ length: 256 }, (_, byte) => {
  let value = byte
  for (let bit = 0; bit < 8; bit++) value = (value & 1) === 1 ? (value >>> 1) ^ 0xedb88320 : value >>> 1
  return value
})

/**
 * Returns the checksum of `bytes` from `start` to `end`. `before` is the checksum of the bytes that come before them.
 *
 * @category conversions
 * @since 0.1.0
 */
export const crc32 = (bytes: Uint8Array, before = 0, start = 0, end: number = bytes.length): number => {
  let value = ~before
  for (let place = start; place < end; place++) {
    value = (value >>> 8) ^ (table[(value ^ (bytes[place] ?? 0)) & 0xff] ?? 0)
  }
  return ~value >>> 0
}
