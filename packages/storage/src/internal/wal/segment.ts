/**
 * A file of the log. A log consists of several files, each named by the sequence of its first record. Records are
 * appended to the last one. When it is full, the next file begins with a checkpoint, which contains the whole state
 * except the payloads. So the oldest files can be deleted when a snapshot covers their entries.
 *
 * A file appears completely or not at all, because it gets its name last.
 *
 * After a failed sync a system may show data that it never wrote, and report the next sync as successful. So
 * `makeDurable` writes the last batch once more when the log is opened, and syncs it. Everything before that batch was
 * durable when it was written. This assumes that rewriting a part of a sector leaves the rest of it intact.
 */
import type { State } from "effect-raft/engine"
import { Foreign, type Identity, StorageError, UnsupportedFormat } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { dirname, join } from "node:path"
import { Disk } from "../disk/disk.ts"
import { failed, type File, readAll, writeAll } from "../disk/file.ts"
import * as LogScan from "./logScan.ts"
import * as SegmentHeader from "./segmentHeader.ts"
import * as WalRecord from "./walRecord.ts"

export interface Segment {
  /** The sequence of its first record. It determines the name. */
  readonly sequence: number
  readonly file: File
  readonly header: SegmentHeader.SegmentHeader
  readonly scope: Scope.Closeable
  /** The number of running reads. */
  readers: number
  /** Whether the file is no longer part of the log. It is closed after the last read. */
  isRetired: boolean
}

const pattern = /^\d{16}\.wal$/
const draftPattern = /^\d{16}\.wal\.draft$/

const nameOf = (sequence: number): string => `${String(sequence).padStart(16, "0")}.wal`

/** Returns the sequences of the files in a directory, oldest first. */
export const sequences = Effect.fnUntraced(function*(directory: string) {
  const names = yield* (yield* Disk).list(directory)
  return names.filter((name) => pattern.test(name)).map((name) => Number(name.slice(0, 16))).sort((a, b) => a - b)
})

const pathOf = (directory: string, sequence: number): string => join(directory, nameOf(sequence))

/** The number of checkpoints in a file: one, except in the first file. */
export const checkpointsAt = (sequence: number): number => (sequence > 1 ? 1 : 0)

/**
 * Creates a file whose first record will be `sequence`. It gets its final name after its header and its checkpoint are
 * durable.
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
    return yield* failed("create", path, new Error("the cluster's or the node's name is too long"))
  }
  const record = checkpointsAt(sequence) > 0
    ? WalRecord.encodeCheckpoint(SegmentHeader.seedOf(header), sequence, recovered)
    : undefined
  const draft = `${path}.draft`
  yield* Effect.scoped(
    Effect.flatMap(
      disk.open(draft, "empty"),
      (file) => Effect.andThen(writeAll(file, record === undefined ? [header] : [header, record], 0), file.sync)
    )
  )
  yield* disk.rename(draft, path)
  yield* disk.syncDirectory(directory)
  return header.length + (record?.length ?? 0)
})

/** Deletes incomplete files that a crash left behind. If that fails, the next `open` tries again. */
export const removeDrafts = Effect.fnUntraced(function*(directory: string) {
  const disk = yield* Disk
  for (const name of yield* disk.list(directory)) {
    if (draftPattern.test(name)) yield* Effect.ignore(disk.remove(join(directory, name)))
  }
})

/** Opens a file of the log and checks that it belongs to `expected`, if that is given. */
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
  if (decoded._tag === "Damaged") return yield* LogScan.corrupt(file.path, decoded.offset, decoded.detail)
  if (decoded._tag === "Unsupported") {
    const { offset, version } = decoded
    return yield* new StorageError({ reason: new UnsupportedFormat({ path: file.path, offset, version }) })
  }
  if (expected === undefined) return decoded.header
  const found = decoded.header.identity
  if (found.cluster !== expected.cluster || found.node !== expected.node) {
    const offset = SegmentHeader.identityOffset
    const reason = new Foreign({ path: file.path, offset, expected: whose(expected), found: whose(found) })
    return yield* new StorageError({ reason })
  }
  return decoded.header
})

const whose = ({ cluster, node }: Identity) => `node ${node} of cluster ${cluster}`

/** Makes durable what was read from the last file, and removes an incomplete write. */
export const makeDurable = Effect.fnUntraced(function*({ file }: Segment, scanned: LogScan.Scanned, scanBytes: number) {
  if (scanned.torn) yield* file.truncate(scanned.end)
  const buffer = Buffer.alloc(Math.min(scanBytes, scanned.end - scanned.lastBatch))
  for (let at = scanned.lastBatch; at < scanned.end; at += buffer.length) {
    const part = buffer.subarray(0, Math.min(buffer.length, scanned.end - at))
    const there = yield* readAll(file, part, at)
    if (there < part.length) {
      return yield* failed("read", file.path, new Error("the file was truncated meanwhile"), at + there)
    }
    yield* writeAll(file, [part], at)
  }
  yield* file.sync
})

/** Keeps the files open while `reading` runs. */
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
        return Effect.forEach(segments, closeUnread, { discard: true })
      })
    )
  })

export const close = (segment: Segment): Effect.Effect<void> => Scope.close(segment.scope, Exit.void)

const closeUnread = (segment: Segment) => segment.isRetired && segment.readers === 0 ? close(segment) : Effect.void

/** Deletes a file whose entries are all in a snapshot. Returns whether the deletion is durable. */
export const remove = Effect.fnUntraced(function*(segment: Segment) {
  const { path } = segment.file
  const disk = yield* Disk
  const removing = Effect.gen(function*() {
    if (yield* disk.exists(path)) yield* disk.remove(path)
    yield* disk.syncDirectory(dirname(path))
  })
  const isGone = yield* Effect.match(removing, { onFailure: () => false, onSuccess: () => true })
  if (isGone) {
    segment.isRetired = true
    yield* closeUnread(segment)
  }
  return isGone
})
