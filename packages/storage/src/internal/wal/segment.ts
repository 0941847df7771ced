/**
 * A WAL segment: one file of the log, named after the sequence number of its first record. Records are appended to the
 * last segment. When that segment is full, or compaction reaches it, a new segment starts with a checkpoint: the whole
 * state except payloads. Older segments can therefore be deleted once a snapshot covers their entries.
 *
 * A segment is created atomically, by renaming a temporary file.
 *
 * After a failed fsync, the operating system may return data that it never wrote and report the next fsync as
 * successful. `makeDurable` therefore rewrites and fsyncs the last batch when the log is opened. Everything before that
 * batch was durable when the batch was written. This assumes that rewriting part of a sector leaves the rest intact.
 */
import type { State } from "effect-raft/engine"
import { type Identity, StorageError, UnsupportedFormat } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { dirname, join } from "node:path"
import { Disk } from "../disk/disk.ts"
import { corrupt, failed, type File, readAll, writeAll } from "../disk/file.ts"
import * as OwnerMismatch from "../ownerMismatch.ts"
import type * as LogScan from "./logScan.ts"
import * as SegmentHeader from "./segmentHeader.ts"
import * as WalRecord from "./walRecord.ts"

export interface Segment {
  /** The sequence number of the first record, which determines the file name. */
  readonly sequence: number
  readonly file: File
  readonly header: SegmentHeader.SegmentHeader
  readonly scope: Scope.Closeable
  /** The number of reads in flight. */
  readers: number
  /** Whether the segment is no longer part of the log. It is closed after the last read. */
  isRetired: boolean
}

const pattern = /^\d{16}\.wal$/
const tempPattern = /^\d{16}\.wal\.draft$/

const nameOf = (sequence: number): string => `${String(sequence).padStart(16, "0")}.wal`

/** Returns the sequence numbers of the segments in a directory, oldest first. */
export const sequences = Effect.fnUntraced(function*(directory: string) {
  const names = yield* (yield* Disk).list(directory)
  return names.filter((name) => pattern.test(name)).map((name) => Number(name.slice(0, 16))).sort((a, b) => a - b)
})

const pathOf = (directory: string, sequence: number): string => join(directory, nameOf(sequence))

/** The number of checkpoints in a segment: 0 in the log's first segment, and 1 in every other. */
export const checkpointsAt = (sequence: number): number => (sequence > 1 ? 1 : 0)

/**
 * Creates a segment whose first record will be `sequence`. The file gets its final name once its header and checkpoint
 * are durable.
 */
export const create = Effect.fnUntraced(function*(
  directory: string,
  identity: Identity,
  sequence: number,
  recovered: State.Recovered,
  version?: number
) {
  const disk = yield* Disk
  const path = pathOf(directory, sequence)
  const header = SegmentHeader.encode(identity, version)
  if (header === undefined) {
    return yield* failed("create", path, new Error("the cluster name or node ID is too long"))
  }
  const record = checkpointsAt(sequence) > 0
    ? WalRecord.encodeCheckpoint(SegmentHeader.seedOf(header), sequence, recovered)
    : undefined
  const tempPath = `${path}.draft`
  yield* Effect.scoped(
    Effect.flatMap(
      disk.open(tempPath, "empty"),
      (file) => Effect.andThen(writeAll(file, record === undefined ? [header] : [header, record], 0), file.sync)
    )
  )
  yield* disk.rename(tempPath, path)
  yield* disk.syncDirectory(directory)
  return header.length + (record?.length ?? 0)
})

/** Deletes temporary files left by a crash. If that fails, the next `open` retries. */
export const removeTempFiles = Effect.fnUntraced(function*(directory: string) {
  const disk = yield* Disk
  for (const name of yield* disk.list(directory)) {
    if (tempPattern.test(name)) yield* Effect.ignore(disk.remove(join(directory, name)))
  }
})

/** Opens a segment and, if `expected` is given, checks that it belongs to that node. */
export const open = Effect.fnUntraced(function*(directory: string, sequence: number, expected: Identity | undefined) {
  const disk = yield* Disk
  const scope = yield* Scope.fork(yield* Effect.scope)
  const file = yield* Scope.provide(disk.open(pathOf(directory, sequence), "existing"), scope)
  const header = yield* readHeader(file, expected)
  const segment: Segment = { sequence, file, header, scope, readers: 0, isRetired: false }
  return segment
})

const readHeader = Effect.fnUntraced(function*(file: File, expected: Identity | undefined) {
  const bytes = Buffer.alloc(SegmentHeader.maxSize)
  const decoded = SegmentHeader.decode(bytes.subarray(0, yield* readAll(file, bytes, 0)))
  if (decoded._tag === "Damaged") return yield* corrupt(file.path, decoded.offset, decoded.detail)
  if (decoded._tag === "Unsupported") {
    const { offset, version } = decoded
    return yield* new StorageError({ reason: new UnsupportedFormat({ path: file.path, offset, version }) })
  }
  if (expected === undefined) return decoded.header
  const found = decoded.header.identity
  if (found.cluster !== expected.cluster || found.node !== expected.node) {
    return yield* OwnerMismatch.errorOf(file.path, SegmentHeader.identityOffset, expected, found)
  }
  return decoded.header
})

/** Makes the recovered part of the last segment durable, and truncates any torn write. */
export const makeDurable = Effect.fnUntraced(function*({ file }: Segment, scanned: LogScan.Scanned, scanBytes: number) {
  if (scanned.torn) yield* file.truncate(scanned.end)
  const buffer = Buffer.alloc(Math.min(scanBytes, scanned.end - scanned.lastBatch))
  for (let at = scanned.lastBatch; at < scanned.end; at += buffer.length) {
    const part = buffer.subarray(0, Math.min(buffer.length, scanned.end - at))
    const bytesRead = yield* readAll(file, part, at)
    if (bytesRead < part.length) {
      return yield* failed("read", file.path, new Error("the file was truncated concurrently"), at + bytesRead)
    }
    yield* writeAll(file, [part], at)
  }
  yield* file.sync
})

/** Keeps the segments open while `reading` runs. */
export const keepOpenWhile = <A>(
  segments: ReadonlyArray<Segment>,
  reading: Effect.Effect<A, StorageError>
): Effect.Effect<A, StorageError> =>
  Effect.suspend(() => {
    for (const segment of segments) segment.readers++
    return Effect.ensuring(
      reading,
      Effect.suspend(() => {
        for (const segment of segments) segment.readers--
        return Effect.forEach(segments, closeIfUnused, { discard: true })
      })
    )
  })

export const close = (segment: Segment): Effect.Effect<void> => Scope.close(segment.scope, Exit.void)

const closeIfUnused = (segment: Segment) => segment.isRetired && segment.readers === 0 ? close(segment) : Effect.void

/** Deletes a segment whose entries are all in a snapshot. Returns whether the deletion is durable. */
export const remove = Effect.fnUntraced(function*(segment: Segment) {
  const { path } = segment.file
  const disk = yield* Disk
  const removing = Effect.gen(function*() {
    if (yield* disk.exists(path)) yield* disk.remove(path)
    yield* disk.syncDirectory(dirname(path))
  })
  const isRemoved = yield* Effect.match(removing, { onFailure: () => false, onSuccess: () => true })
  if (isRemoved) {
    segment.isRetired = true
    yield* closeIfUnused(segment)
  }
  return isRemoved
})
