/**
 * The header of a WAL segment, which identifies the owning node and the format version.
 *
 *     magic 8 │ version 4 │ preamble checksum 4 │ size of the rest 4 │ incarnation 8 │ cluster │ node │ checksum 4
 *
 * The first 16 bytes (the preamble) have the same layout in every version, so that an older reader recognises a newer
 * file. The header is padded to whole blocks, so that records never share a sector with it.
 */
import { crc32 } from "effect-raft/shared/Checksum"
import type { Identity } from "effect-raft/Storage"
import { Reader, stringSize, Writer } from "../disk/bytes.ts"
import * as FileVersions from "../fileVersions.ts"

/** The magic number: a byte with the high bit set, a name, and line endings that a text-mode transfer would change. */
const magic = Buffer.from([0x89, 0x52, 0x61, 0x66, 0x74, 0x0d, 0x0a, 0x1a])

export const versions = FileVersions.startingAt(4)
const block = 4096
const preambleSize = 16

export const identityOffset = preambleSize + 4

export const maxSize = 16 * block

export interface SegmentHeader {
  readonly version: number
  readonly identity: Identity
  /**
   * The initial value of all checksums in the file. It differs between nodes, so that another node's records are
   * rejected.
   */
  readonly seed: number
  /** The size of the header, which is also the offset of the first record. */
  readonly size: number
}

export type Decoded =
  | { readonly _tag: "Header"; readonly header: SegmentHeader }
  | { readonly _tag: "Unsupported"; readonly offset: number; readonly version: number }
  | { readonly _tag: "Damaged"; readonly offset: number; readonly detail: string }

/** Encodes the header of a new file. Returns undefined if the names in `identity` are too long. */
export const encode = (identity: Identity, version: number = versions.plain): Uint8Array | undefined => {
  const size = 8 + stringSize(identity.cluster) + stringSize(identity.node)
  const padded = Math.ceil((preambleSize + 4 + size + 4) / block) * block
  if (padded > maxSize) return undefined
  const writer = new Writer(padded)
  writer.bytes.fill(0)
  writer.raw(magic)
  writer.uint32(version)
  writer.uint32(crc32(writer.bytes.subarray(0, preambleSize - 4)))
  writer.uint32(size)
  writer.integer(identity.incarnation)
  writer.string(identity.cluster)
  writer.string(identity.node)
  writer.uint32(checksum(writer.bytes, size))
  return writer.bytes
}

/**
 * Returns the checksum seed of a segment with this header. Snapshots use the same seed, so it must not change with the
 * format version. Although the seed covers the preamble, the version has no effect: bytes followed by their own CRC-32
 * always have the same CRC-32.
 */
export const seedOf = (header: Uint8Array): number => {
  const bytes = Buffer.from(header.buffer, header.byteOffset, header.length)
  return bytes.readUInt32LE(preambleSize + 4 + bytes.readUInt32LE(preambleSize))
}

const checksum = (bytes: Uint8Array, size: number): number => crc32(bytes.subarray(0, preambleSize + 4 + size))

/** Decodes a header. `bytes` are the first `maxSize` bytes of the file, or all of it. */
export const decode = (bytes: Buffer): Decoded => {
  if (bytes.length < preambleSize + 4) return damaged(bytes.length, "the segment ends within its header")
  if (!bytes.subarray(0, magic.length).equals(magic)) return damaged(0, "not an effect-raft WAL segment")
  if (crc32(bytes.subarray(0, preambleSize - 4)) !== bytes.readUInt32LE(preambleSize - 4)) {
    return damaged(0, "the format version has a checksum mismatch")
  }
  const found = bytes.readUInt32LE(magic.length)
  if (!versions.isSupported(found)) {
    return { _tag: "Unsupported", offset: magic.length, version: found }
  }
  return decodeIdentity(bytes, found)
}

const decodeIdentity = (bytes: Buffer, version: number): Decoded => {
  const start = identityOffset
  const size = bytes.readUInt32LE(preambleSize)
  const padded = Math.ceil((start + size + 4) / block) * block
  if (padded > bytes.length) return damaged(preambleSize, "the segment ends within its header")
  const seed = bytes.readUInt32LE(start + size)
  if (checksum(bytes, size) !== seed) return damaged(preambleSize, "the segment header has a checksum mismatch")
  const reader = new Reader(bytes.subarray(start, start + size))
  const incarnation = reader.integer()
  const cluster = reader.string()
  const node = reader.string()
  if (reader.damaged) return damaged(start, "the segment header is malformed")
  return { _tag: "Header", header: { version, identity: { cluster, node, incarnation }, seed, size: padded } }
}

const damaged = (offset: number, detail: string): Decoded => ({ _tag: "Damaged", offset, detail })
