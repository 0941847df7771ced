import * as zlib from "node:zlib"

/**
 * Use this instead of `zlib.crc32`. Before Node 24.15, that function can return 0 instead of `before` for empty data.
 */
export const crc32 = (data: string | Uint8Array, before = 0): number =>
  data.length === 0 ? before : zlib.crc32(data, before)
