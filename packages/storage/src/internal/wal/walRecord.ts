/**
 * A record of the log file. It contains one `StorageWrite`. The first record of every file but the first is a
 * checkpoint instead, which contains the whole state except the payloads, so that the files before it can be deleted.
 *
 *     head   magic 4 │ checksum of the rest of the head 4 │ sequence 8 │ place in its batch 4
 *            │ body's size 4 │ body's checksum 4
 *     body   which parts 1 │ hard state │ truncation │ boundary │ snapshot │ entries: first, runs, sizes, bytes │ seal
 *     or     checkpoint 1 │ hard state │ boundary │ snapshot │ runs │ memberships │ last │ seal
 *     seal   sequence 8 │ reach 24 │ checksum of these 4 │ mark 1
 *
 * The head has its own checksum, so that memory is allocated only for a size that was really written. The checksums
 * begin with the file's seed, so neither zeros nor a record of another node are valid. The sequence reveals missing and
 * old records. The place in the batch tells which records were synced together: everything before a batch was durable
 * when it was written.
 *
 * The reach says how far the node had come with this record: its term and the last entry of its log. If an earlier
 * record is damaged, the reach tells how much is lost. It stands in a seal with its own checksum, because it is needed
 * even if the rest of the record is damaged. The last byte of a seal is never zero, so that the last seal in a file is
 * easy to find.
 */
import { Log, Membership, type State } from "effect-raft/engine"
import type { Entries } from "effect-raft/Entries"
import * as MembershipCodec from "effect-raft/MembershipCodec"
import { type Reach, reachOf } from "effect-raft/Recovery"
import * as Checksum from "effect-raft/shared/Checksum"
import type { StorageWrite } from "effect-raft/Storage"
import { crc32 } from "node:zlib"
import { Reader, textSize, Writer } from "../disk/bytes.ts"

export const magic = Buffer.from([0xef, 0x52, 0x45, 0x43])
const magicNumber = magic.readUInt32LE(0)
export const headSize = 28

export interface Head {
  /** 1 for the first record of the log, and one more for each following record, across all files. */
  readonly sequence: number
  /** The number of records before it in the same batch. */
  readonly place: number
  /** The size of the body in bytes. */
  readonly size: number
  readonly checksum: number
}

export interface Encoded {
  /** The record in pieces, because large payloads are not copied. */
  readonly pieces: ReadonlyArray<Uint8Array>
  readonly size: number
}

const parts = { hardState: 1, vote: 2, truncation: 4, boundary: 8, entries: 16, snapshot: 32 } as const
const allParts = 63

/** Replaces the byte that tells which parts follow. */
const checkpointMark = 128

/** The content of a body. */
export type Body =
  | { readonly _tag: "Write"; readonly write: StorageWrite; readonly reach: Reach }
  | { readonly _tag: "Checkpoint"; readonly recovered: State.Recovered }

/** Payloads up to this size are copied into the record, because another piece for the system call would cost more. */
const smallPayload = 4096

/** Encodes a write. `reach` says how far the node has come after it. */
export const encode = (
  seed: number,
  sequence: number,
  place: number,
  write: StorageWrite,
  reach: Reach
): Encoded => {
  const payload = write.entries?.bytes ?? noBytes
  const isSmall = payload.length <= smallPayload
  const parts = described(write)
  // A large payload goes between the two halves of these bytes, without being copied.
  const start = headSize + describedSize(parts)
  const writer = new Writer(start + (isSmall ? payload.length : 0) + sealSize, headSize)
  describe(writer, parts)
  if (isSmall) writer.raw(payload)
  writeSeal(writer, seed, { sequence, reach })
  const { bytes } = writer
  const checksum = isSmall
    ? checksumOf(bytes, headSize, bytes.length, seed)
    : crc32(bytes.subarray(start), crc32(payload, checksumOf(bytes, headSize, start, seed)))
  const size = bytes.length + (isSmall ? 0 : payload.length)
  writeHead(writer, seed, { sequence, place, size: size - headSize, checksum })
  return { pieces: isSmall ? [bytes] : [bytes.subarray(0, start), payload, bytes.subarray(start)], size }
}

/** For fewer bytes than these, the checksum in JavaScript is faster than zlib. */
const fewBytes = 128

const checksumOf = (bytes: Buffer, start: number, end: number, before: number): number =>
  end - start < fewBytes ? Checksum.crc32(bytes, before, start, end) : crc32(bytes.subarray(start, end), before)

/** The end of a record. It says how far the node had come. */
export interface Seal {
  readonly sequence: number
  readonly reach: Reach
}

const reachSize = 24
export const sealSize = 8 + reachSize + 4 + 1
const sealMark = 0xed

/** Writes the seal at the end of the bytes. */
const writeSeal = (writer: Writer, seed: number, { reach, sequence }: Seal): void => {
  const end = writer.bytes.length
  writer.integer(sequence)
  writer.integer(reach.term)
  writer.integer(reach.last)
  writer.integer(reach.lastTerm)
  writer.uint32(checksumOf(writer.bytes, end - sealSize, end - 5, seed))
  writer.uint8(sealMark)
}

/** Decodes a seal. Undefined if `bytes` are none. */
export const decodeSeal = (seed: number, bytes: Buffer): Seal | undefined => {
  if (bytes.length !== sealSize || crc32(bytes.subarray(0, sealSize - 5), seed) !== bytes.readUInt32LE(sealSize - 5)) {
    return undefined
  }
  return readSeal(bytes, 0)
}

const readSeal = (bytes: Buffer, start: number): Seal | undefined => {
  const reader = new Reader(bytes, start)
  const seal = { sequence: reader.integer(), reach: readReach(reader) }
  reader.uint32()
  return reader.uint8() !== sealMark || reader.damaged ? undefined : seal
}

const readReach = (reader: Reader): Reach => ({
  term: reader.integer(),
  last: reader.integer(),
  lastTerm: reader.integer()
})

const noBytes = new Uint8Array(0)

/** Writes the head, after the body is complete. */
const writeHead = (writer: Writer, seed: number, { checksum, place, sequence, size }: Head): void => {
  writer.moveTo(8)
  writer.integer(sequence)
  writer.uint32(place)
  writer.uint32(size)
  writer.uint32(checksum)
  writer.moveTo(0)
  writer.uint32(magicNumber)
  writer.uint32(checksumOf(writer.bytes, 8, headSize, seed))
}

/** Decodes the head at the beginning of `bytes`. Undefined if there is none. */
export const decodeHead = (seed: number, bytes: Buffer): Head | undefined => {
  if (bytes.length < headSize || bytes.readUInt32LE(0) !== magicNumber) return undefined
  if (crc32(bytes.subarray(8, headSize), seed) !== bytes.readUInt32LE(4)) return undefined
  return {
    sequence: bytes.readUInt32LE(8) + bytes.readUInt32LE(12) * 2 ** 32,
    place: bytes.readUInt32LE(16),
    size: bytes.readUInt32LE(20),
    checksum: bytes.readUInt32LE(24)
  }
}

/** Whether `body` is the body that was written with `head`. */
export const isIntact = (seed: number, head: Head, body: Uint8Array): boolean =>
  body.length === head.size && crc32(body, seed) === head.checksum

// ---- the body ----

/** A write with its encoded memberships, which are needed to compute the size of the record. */
interface Described {
  readonly write: StorageWrite
  readonly boundary: Uint8Array
  readonly snapshot: Uint8Array
}

const described = (write: StorageWrite): Described => ({
  write,
  boundary: write.boundary === undefined ? noBytes : MembershipCodec.encode(write.boundary.membership),
  snapshot: write.snapshot === undefined ? noBytes : MembershipCodec.encode(write.snapshot.membership)
})

const describedSize = ({ boundary, snapshot, write }: Described): number => {
  const { entries, hardState, truncateAfter } = write
  let size = 1
  if (hardState !== undefined) size += 8
  if (hardState?.votedFor !== undefined) size += textSize(hardState.votedFor)
  if (truncateAfter !== undefined) size += 8
  if (write.boundary !== undefined) size += 16 + 4 + boundary.length
  if (write.snapshot !== undefined) size += 16 + 4 + snapshot.length + 8 + 4
  if (entries !== undefined) size += 8 + 4 + entries.runs.length * 16 + 4 + entries.ends.length * 4
  return size
}

const describe = (writer: Writer, { boundary, snapshot, write }: Described): void => {
  const { entries, hardState, truncateAfter } = write
  const vote = hardState?.votedFor
  writer.uint8(
    (hardState === undefined ? 0 : parts.hardState) | (vote === undefined ? 0 : parts.vote)
      | (truncateAfter === undefined ? 0 : parts.truncation) | (write.boundary === undefined ? 0 : parts.boundary)
      | (entries === undefined ? 0 : parts.entries) | (write.snapshot === undefined ? 0 : parts.snapshot)
  )
  if (hardState !== undefined) writer.integer(hardState.term)
  if (vote !== undefined) writer.text(vote)
  if (truncateAfter !== undefined) writer.integer(truncateAfter)
  if (write.boundary !== undefined) describeBoundary(writer, write.boundary, boundary)
  if (write.snapshot !== undefined) describeSnapshot(writer, write.snapshot, snapshot)
  if (entries !== undefined) describeEntries(writer, entries)
}

const describeBoundary = (writer: Writer, { index, term }: Log.Boundary, membership: Uint8Array): void => {
  writer.integer(index)
  writer.integer(term)
  writer.uint32(membership.length)
  writer.raw(membership)
}

const describeSnapshot = (writer: Writer, snapshot: Log.Snapshot, membership: Uint8Array): void => {
  describeBoundary(writer, snapshot, membership)
  writer.integer(snapshot.size)
  writer.uint32(snapshot.checksum)
}

/** Writes everything except the payloads, which come last. */
const describeEntries = (writer: Writer, { ends, first, runs }: Entries): void => {
  writer.integer(first)
  writer.uint32(runs.length)
  for (const { start, term } of runs) {
    writer.integer(start)
    writer.integer(term)
  }
  writer.uint32(ends.length)
  let before = 0
  for (const end of ends) {
    writer.uint32(end - before)
    before = end
  }
}

/** Encodes a checkpoint as the record `sequence`. It is a batch of its own. */
export const encodeCheckpoint = (seed: number, sequence: number, recovered: State.Recovered): Uint8Array => {
  const { hardState, log } = recovered
  const snapshot = recovered.snapshot ?? Log.noSnapshot()
  const places = [
    log.boundary,
    snapshot,
    ...log.memberships.map(({ index, membership }) => ({ index, term: 0, membership }))
  ]
  const memberships = places.map(({ membership }) => MembershipCodec.encode(membership))
  const fixed = 1 + 8 + 1 + textSize(hardState.votedFor ?? "") + 12 + 4 + log.runs.length * 16 + 4 + 8 + sealSize
  const size = memberships.reduce((sum, bytes) => sum + 16 + 4 + bytes.length, fixed)
  const writer = new Writer(headSize + size, headSize)
  writer.uint8(checkpointMark)
  writer.integer(hardState.term)
  writer.uint8(hardState.votedFor === undefined ? 0 : 1)
  writer.text(hardState.votedFor ?? "")
  describeBoundary(writer, log.boundary, memberships[0] ?? noBytes)
  describeSnapshot(writer, snapshot, memberships[1] ?? noBytes)
  writer.uint32(log.runs.length)
  for (const { start, term } of log.runs) {
    writer.integer(start)
    writer.integer(term)
  }
  writer.uint32(log.memberships.length)
  places.slice(2).forEach((place, at) => describeBoundary(writer, place, memberships[at + 2] ?? noBytes))
  writer.integer(log.last)
  writeSeal(writer, seed, { sequence, reach: reachOf(recovered) })
  const checksum = crc32(writer.bytes.subarray(headSize), seed)
  writeHead(writer, seed, { sequence, place: 0, size, checksum })
  return writer.bytes
}

/**
 * Decodes a body. Undefined if it is invalid. Payloads are views of `body`. `Recovery.misfit` checks whether the write
 * fits the log.
 */
export const decodeBody = (body: Buffer): Body | undefined => {
  const end = Math.max(0, body.length - sealSize)
  const seal = readSeal(body, end)
  if (seal === undefined) return undefined
  const reader = new Reader(body, 0, end)
  const present = reader.uint8()
  if (present === checkpointMark) return readCheckpoint(reader)
  const has = (part: number) => (present & part) !== 0
  if (present > allParts || (has(parts.vote) && !has(parts.hardState))) return undefined
  const hardState = has(parts.hardState)
    ? { term: reader.integer(), votedFor: has(parts.vote) ? reader.text() : undefined }
    : undefined
  const truncateAfter = has(parts.truncation) ? reader.integer() : undefined
  const boundary = has(parts.boundary) ? readBoundary(reader) : undefined
  const snapshot = has(parts.snapshot) ? readSnapshot(reader) : undefined
  const entries = has(parts.entries) ? readEntries(reader) : undefined
  if (reader.damaged || reader.left > 0) return undefined
  const write = { hardState, truncateAfter, entries, boundary, ...(snapshot && { snapshot }) }
  return { _tag: "Write", write, reach: seal.reach }
}

const readCheckpoint = (reader: Reader): Body | undefined => {
  const term = reader.integer()
  const hasVoted = reader.uint8() === 1
  const vote = reader.text()
  const boundary = readBoundary(reader)
  const snapshot = readSnapshot(reader)
  const runs = reader.list(() => ({ start: reader.integer(), term: reader.integer() }))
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
  if (membership === undefined) reader.refuse()
  return { index, term, membership: membership ?? Membership.none }
}

const readSnapshot = (reader: Reader): Log.Snapshot => {
  const boundary = readBoundary(reader)
  return { ...boundary, size: reader.integer(), checksum: reader.uint32() }
}

const readEntries = (reader: Reader): Entries => {
  const first = reader.integer()
  const runs = reader.list(() => ({ start: reader.integer(), term: reader.integer() }))
  let end = 0
  const ends = reader.list(() => end += reader.uint32())
  return { first, runs, bytes: reader.rest(), ends }
}
