/**
 * The WAL record format. A record contains one `StorageWrite`. Every segment except the first starts with a checkpoint
 * record. A checkpoint contains the whole state except payloads, so that earlier segments can be deleted.
 *
 *     header   magic 4 │ checksum of the rest of the header 4 │ sequence 8 │ position in batch 4
 *              │ body size 4 │ body checksum 4
 *     body     flags 1 │ hard state │ truncation │ boundary │ snapshot │ entries: first, runs, sizes, bytes │ trailer
 *     or       checkpoint 1 │ hard state │ boundary │ snapshot │ runs │ memberships │ last │ trailer
 *     trailer  sequence 8 │ reach 24 │ trailer checksum 4 │ end marker 1
 *
 * The header has its own checksum, so that a corrupt size never causes an allocation. Checksums start from the
 * segment's seed, so neither zeros nor another node's records are valid. The sequence number reveals missing and stale
 * records. The position in the batch shows which records were fsynced together: everything before a batch was durable
 * when the batch was written.
 *
 * `reach` is the node's term and last log position after this record. It shows how much was lost if an earlier record
 * is corrupt. The trailer has its own checksum, because `reach` is needed even if the rest of the record is corrupt.
 * The end marker is non-zero, so that the last trailer in a segment is easy to find.
 */
import { Log, Membership, type State } from "effect-raft/engine"
import type { Entries } from "effect-raft/Entries"
import * as MembershipCodec from "effect-raft/MembershipCodec"
import { type Reach, reachOf } from "effect-raft/Recovery"
import { crc32 } from "effect-raft/shared/Checksum"
import type { StorageWrite } from "effect-raft/Storage"
import { Reader, stringSize, Writer } from "../disk/bytes.ts"

export const magic = Buffer.from([0xef, 0x52, 0x45, 0x43])
const magicNumber = magic.readUInt32LE(0)
export const headerSize = 28

export interface Header {
  /** The sequence number: 1 for the first record of the log, incremented for each record across all segments. */
  readonly sequence: number
  /** The record's zero-based position in its batch. */
  readonly batchPosition: number
  /** The size of the body in bytes. */
  readonly size: number
  readonly checksum: number
}

export interface Encoded {
  /** The record as a list of buffers, so that large payloads are not copied. */
  readonly buffers: ReadonlyArray<Uint8Array>
  readonly size: number
}

const parts = { hardState: 1, vote: 2, truncation: 4, boundary: 8, entries: 16, snapshot: 32 } as const
const allParts = 63

/** The value of the flags byte that identifies a checkpoint. */
const checkpointFlag = 128

export type Body =
  | { readonly _tag: "Write"; readonly write: StorageWrite; readonly reach: Reach }
  | { readonly _tag: "Checkpoint"; readonly recovered: State.Recovered }

/** Payloads up to this size are copied into the record, because an extra buffer in the system call would cost more. */
const smallPayload = 4096

/** Encodes a write. `reach` is the term and last log position after it. */
export const encode = (
  seed: number,
  sequence: number,
  batchPosition: number,
  write: StorageWrite,
  reach: Reach
): Encoded => {
  const payload = write.entries?.bytes ?? noBytes
  const isSmall = payload.length <= smallPayload
  const parts = prepare(write)
  // A large payload is inserted at this offset as a separate buffer, without being copied.
  const start = headerSize + fieldsSize(parts)
  const writer = new Writer(start + (isSmall ? payload.length : 0) + trailerSize, headerSize)
  writeFields(writer, parts)
  if (isSmall) writer.raw(payload)
  writeTrailer(writer, seed, { sequence, reach })
  const { bytes } = writer
  const checksum = isSmall
    ? crc32(bytes, seed, headerSize, bytes.length)
    : crc32(bytes.subarray(start), crc32(payload, crc32(bytes, seed, headerSize, start)))
  const size = bytes.length + (isSmall ? 0 : payload.length)
  writeHeader(writer, seed, { sequence, batchPosition, size: size - headerSize, checksum })
  return { buffers: isSmall ? [bytes] : [bytes.subarray(0, start), payload, bytes.subarray(start)], size }
}

/** The trailer of a record, with the term and last log position after it. */
export interface Trailer {
  readonly sequence: number
  readonly reach: Reach
}

const reachSize = 24
export const trailerSize = 8 + reachSize + 4 + 1
const endMarker = 0xed

/** Writes the trailer at the end of the buffer. */
const writeTrailer = (writer: Writer, seed: number, { reach, sequence }: Trailer): void => {
  const end = writer.bytes.length
  writer.integer(sequence)
  writer.integer(reach.term)
  writer.integer(reach.last)
  writer.integer(reach.lastTerm)
  writer.uint32(crc32(writer.bytes, seed, end - trailerSize, end - 5))
  writer.byte(endMarker)
}

export const decodeTrailer = (seed: number, bytes: Buffer): Trailer | undefined => {
  if (
    bytes.length !== trailerSize ||
    crc32(bytes.subarray(0, trailerSize - 5), seed) !== bytes.readUInt32LE(trailerSize - 5)
  ) {
    return undefined
  }
  return readTrailer(bytes, 0)
}

const readTrailer = (bytes: Buffer, start: number): Trailer | undefined => {
  const reader = new Reader(bytes, start)
  const trailer = { sequence: reader.integer(), reach: readReach(reader) }
  reader.uint32()
  return reader.uint8() !== endMarker || reader.damaged ? undefined : trailer
}

const readReach = (reader: Reader): Reach => ({
  term: reader.integer(),
  last: reader.integer(),
  lastTerm: reader.integer()
})

const noBytes = new Uint8Array(0)

/** Writes the header. The body must already be complete. */
const writeHeader = (writer: Writer, seed: number, { checksum, batchPosition, sequence, size }: Header): void => {
  writer.at = 8
  writer.integer(sequence)
  writer.uint32(batchPosition)
  writer.uint32(size)
  writer.uint32(checksum)
  writer.at = 0
  writer.uint32(magicNumber)
  writer.uint32(crc32(writer.bytes, seed, 8, headerSize))
}

/** Decodes the header at the start of `bytes`. Undefined if it is invalid. */
export const decodeHeader = (seed: number, bytes: Buffer): Header | undefined => {
  if (bytes.length < headerSize || bytes.readUInt32LE(0) !== magicNumber) return undefined
  if (crc32(bytes.subarray(8, headerSize), seed) !== bytes.readUInt32LE(4)) return undefined
  return {
    sequence: bytes.readUInt32LE(8) + bytes.readUInt32LE(12) * 2 ** 32,
    batchPosition: bytes.readUInt32LE(16),
    size: bytes.readUInt32LE(20),
    checksum: bytes.readUInt32LE(24)
  }
}

/** Whether `body` matches the size and checksum in its header. */
export const isIntact = (seed: number, header: Header, body: Uint8Array): boolean =>
  body.length === header.size && crc32(body, seed) === header.checksum

// ---- body ----

/** A write with its encoded memberships, which are needed to compute the size of the record. */
interface PreparedWrite {
  readonly write: StorageWrite
  readonly boundary: Uint8Array
  readonly snapshot: Uint8Array
}

const prepare = (write: StorageWrite): PreparedWrite => ({
  write,
  boundary: write.boundary === undefined ? noBytes : MembershipCodec.encode(write.boundary.membership),
  snapshot: write.snapshot === undefined ? noBytes : MembershipCodec.encode(write.snapshot.membership)
})

const fieldsSize = ({ boundary, snapshot, write }: PreparedWrite): number => {
  const { entries, hardState, truncateAfter } = write
  let size = 1
  if (hardState !== undefined) size += 8
  if (hardState?.votedFor !== undefined) size += stringSize(hardState.votedFor)
  if (truncateAfter !== undefined) size += 8
  if (write.boundary !== undefined) size += 16 + 4 + boundary.length
  if (write.snapshot !== undefined) size += snapshotSize(snapshot)
  if (entries !== undefined) size += 8 + layoutSize(entries)
  return size
}

const writeFields = (writer: Writer, { boundary, snapshot, write }: PreparedWrite): void => {
  const { entries, hardState, truncateAfter } = write
  const vote = hardState?.votedFor
  writer.byte(
    (hardState === undefined ? 0 : parts.hardState) | (vote === undefined ? 0 : parts.vote)
      | (truncateAfter === undefined ? 0 : parts.truncation) | (write.boundary === undefined ? 0 : parts.boundary)
      | (entries === undefined ? 0 : parts.entries) | (write.snapshot === undefined ? 0 : parts.snapshot)
  )
  if (hardState !== undefined) writer.integer(hardState.term)
  if (vote !== undefined) writer.string(vote)
  if (truncateAfter !== undefined) writer.integer(truncateAfter)
  if (write.boundary !== undefined) writeBoundary(writer, write.boundary, boundary)
  if (write.snapshot !== undefined) writeSnapshot(writer, write.snapshot, snapshot)
  if (entries === undefined) return
  writer.integer(entries.first)
  writeLayout(writer, entries)
}

const writeBoundary = (writer: Writer, { index, term }: Log.Boundary, membership: Uint8Array): void => {
  writer.integer(index)
  writer.integer(term)
  writer.uint32(membership.length)
  writer.raw(membership)
}

/** Encodes a snapshot's metadata for `readSnapshot`. */
export const encodeSnapshot = (snapshot: Log.Snapshot): Uint8Array => {
  const membership = MembershipCodec.encode(snapshot.membership)
  const writer = new Writer(snapshotSize(membership))
  writeSnapshot(writer, snapshot, membership)
  return writer.bytes
}

const snapshotSize = (membership: Uint8Array): number => 16 + 4 + membership.length + 8 + 4

const writeSnapshot = (writer: Writer, snapshot: Log.Snapshot, membership: Uint8Array): void => {
  writeBoundary(writer, snapshot, membership)
  writer.integer(snapshot.size)
  writer.uint32(snapshot.checksum)
}

const writeRuns = (writer: Writer, runs: ReadonlyArray<Log.Run>): void => {
  writer.uint32(runs.length)
  for (const { start, term } of runs) {
    writer.integer(start)
    writer.integer(term)
  }
}

export const layoutSize = ({ ends, runs }: Entries): number => 4 + runs.length * 16 + 4 + ends.length * 4

/** Writes the term runs and entry sizes, which precede the payloads. A slab of `SqliteStorage` has the same layout. */
export const writeLayout = (writer: Writer, { ends, runs }: Entries): void => {
  writeRuns(writer, runs)
  writer.uint32(ends.length)
  let previous = 0
  for (const end of ends) {
    writer.uint32(end - previous)
    previous = end
  }
}

/** Encodes a checkpoint as record `sequence`. It forms its own batch. */
export const encodeCheckpoint = (seed: number, sequence: number, recovered: State.Recovered): Uint8Array => {
  const { hardState, log } = recovered
  const snapshot = recovered.snapshot ?? Log.noSnapshot()
  const boundaries = [
    log.boundary,
    snapshot,
    ...log.memberships.map(({ index, membership }) => ({ index, term: 0, membership }))
  ]
  const memberships = boundaries.map(({ membership }) => MembershipCodec.encode(membership))
  const fixed = 1 + 8 + 1 + stringSize(hardState.votedFor ?? "") + 12 + 4 + log.runs.length * 16 + 4 + 8 + trailerSize
  const size = memberships.reduce((sum, bytes) => sum + 16 + 4 + bytes.length, fixed)
  const writer = new Writer(headerSize + size, headerSize)
  writer.byte(checkpointFlag)
  writer.integer(hardState.term)
  writer.byte(hardState.votedFor === undefined ? 0 : 1)
  writer.string(hardState.votedFor ?? "")
  writeBoundary(writer, log.boundary, memberships[0] ?? noBytes)
  writeSnapshot(writer, snapshot, memberships[1] ?? noBytes)
  writeRuns(writer, log.runs)
  writer.uint32(log.memberships.length)
  boundaries.slice(2).forEach((boundary, at) => writeBoundary(writer, boundary, memberships[at + 2] ?? noBytes))
  writer.integer(log.last)
  writeTrailer(writer, seed, { sequence, reach: reachOf(recovered) })
  const checksum = crc32(writer.bytes.subarray(headerSize), seed)
  writeHeader(writer, seed, { sequence, batchPosition: 0, size, checksum })
  return writer.bytes
}

/**
 * Decodes a body. Undefined if it is invalid. Payloads are views of `body`. `Recovery.misfit` checks that the write is
 * consistent with the log.
 */
export const decodeBody = (body: Buffer): Body | undefined => {
  const end = Math.max(0, body.length - trailerSize)
  const trailer = readTrailer(body, end)
  if (trailer === undefined) return undefined
  const reader = new Reader(body, 0, end)
  const present = reader.uint8()
  if (present === checkpointFlag) return readCheckpoint(reader)
  const has = (part: number) => (present & part) !== 0
  if (present > allParts || (has(parts.vote) && !has(parts.hardState))) return undefined
  const hardState = has(parts.hardState)
    ? { term: reader.integer(), votedFor: has(parts.vote) ? reader.string() : undefined }
    : undefined
  const truncateAfter = has(parts.truncation) ? reader.integer() : undefined
  const boundary = has(parts.boundary) ? readBoundary(reader) : undefined
  const snapshot = has(parts.snapshot) ? readSnapshot(reader) : undefined
  const entries = has(parts.entries) ? readEntries(reader, reader.integer()) : undefined
  if (reader.damaged || reader.left > 0) return undefined
  const write = { hardState, truncateAfter, entries, boundary, ...(snapshot && { snapshot }) }
  return { _tag: "Write", write, reach: trailer.reach }
}

const readCheckpoint = (reader: Reader): Body | undefined => {
  const term = reader.integer()
  const hasVoted = reader.uint8() === 1
  const vote = reader.string()
  const boundary = readBoundary(reader)
  const snapshot = readSnapshot(reader)
  const runs = readRuns(reader)
  const memberships = reader.list(() => readBoundary(reader)).map(({ index, membership }) => ({ index, membership }))
  const last = reader.integer()
  if (reader.damaged || reader.left > 0) return undefined
  const hardState = { term, votedFor: hasVoted ? vote : undefined }
  const log: Log.Log = { boundary, runs, memberships, last, sizes: [] }
  return { _tag: "Checkpoint", recovered: { hardState, log, ...(snapshot.index > 0 && { snapshot }) } }
}

const readBoundary = (reader: Reader): Log.Boundary => {
  const index = reader.integer()
  const term = reader.integer()
  const membership = MembershipCodec.decode(reader.raw(reader.uint32()))
  if (membership === undefined) reader.markDamaged()
  return { index, term, membership: membership ?? Membership.none }
}

export const readSnapshot = (reader: Reader): Log.Snapshot => {
  const boundary = readBoundary(reader)
  return { ...boundary, size: reader.integer(), checksum: reader.uint32() }
}

const readRuns = (reader: Reader) => reader.list(() => ({ start: reader.integer(), term: reader.integer() }))

/** Reads the output of `writeLayout`, and the payloads after it. */
export const readEntries = (reader: Reader, first: number): Entries => {
  const runs = readRuns(reader)
  let end = 0
  const ends = reader.list(() => end += reader.uint32())
  return { first, runs, bytes: reader.rest(), ends }
}
