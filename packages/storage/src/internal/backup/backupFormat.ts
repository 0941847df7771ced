/**
 * The backup file format: a header of two text lines, followed by the snapshot bytes.
 *
 *     {"format":"effect-raft backup","version":1,"cluster":"kv",…}      the description
 *     1a2b3c4d                                                          the CRC-32 of that line
 *
 * `head -1` prints the description, which includes the size and checksum of the snapshot.
 */
import { FeatureLevel } from "effect-raft/engine"
import { crc32 } from "effect-raft/shared/Checksum"
import type { StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as DeadBuffers from "../disk/deadBuffers.ts"
import { type File, readAll } from "../disk/file.ts"
import * as FileVersions from "../fileVersions.ts"

const format = "effect-raft backup"
const versions = FileVersions.startingAt(1)

const Count = Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER }))

export const Description = Schema.Struct({
  /** The cluster and the node that were backed up. */
  cluster: Schema.String,
  node: Schema.NonEmptyString,
  /** When the backup was created, by the clock of the machine that created it. */
  madeAt: Schema.String,
  /** The index and term of the last entry in the backup. */
  index: Count,
  term: Count,
  /** Set if the log no longer had the entry's term, so `term` is an estimate. */
  isTermEstimated: Schema.optionalKey(Schema.Literal(true)),
  /**
   * Set if the state passed its state machine's own checks before it got its checksum. Older backups lack it.
   */
  isStateChecked: Schema.optionalKey(Schema.Literal(true)),
  /** The members and voters of the cluster as of that entry. */
  members: Schema.Array(Schema.Struct({ id: Schema.String, address: Schema.String })),
  voters: Schema.Array(Schema.String),
  /** The size of the snapshot in bytes, and its CRC-32. */
  size: Count,
  checksum: Count,
  /** Set if the cluster's feature level is at least 1. */
  clusterFormat: Schema.optionalKey(Schema.Literal(1)),
  /** The cluster's feature level, if it is above 1. */
  featureLevel: Schema.optionalKey(Schema.Int.check(Schema.isBetween({ minimum: 2, maximum: FeatureLevel.newest }))),
  /** The cluster ID, which distinguishes clusters with the same name. Older backups lack it. */
  origin: Schema.optionalKey(Count)
})

const Line = Schema.fromJsonString(
  Schema.Struct({ format: Schema.Literal(format), version: Schema.Int, ...Description.fields })
)
const Preamble = Schema.fromJsonString(Schema.Struct({ format: Schema.Literal(format), version: Schema.Int }))

const maxHeaderBytes = 1024 * 1024

export const levelOf = ({ clusterFormat, featureLevel }: typeof Description.Type): number =>
  featureLevel ?? clusterFormat ?? 0

/** Encodes the header. Returns undefined if it is too long. */
export const encodeHeader = (description: typeof Description.Type): Uint8Array | undefined => {
  const version = versions.at(levelOf(description))
  const line = Buffer.from(`${Schema.encodeSync(Line)({ format, version, ...description })}\n`)
  const header = Buffer.concat([line, Buffer.from(`${checksumOf(line)}\n`)])
  return header.length > maxHeaderBytes ? undefined : header
}

const checksumOf = (line: Uint8Array): string => crc32(line).toString(16).padStart(8, "0")

/** Reads the description and the offset of the snapshot bytes, or returns an error message. */
export const readHeader = Effect.fnUntraced(function*(file: File) {
  // Read one extra byte, so that a pipe fails with a read error. A pipe reports size 0, and would look like an empty,
  // corrupt file.
  const bytes = Buffer.alloc(Math.min(maxHeaderBytes, (yield* file.size) + 1))
  const prefix = bytes.subarray(0, yield* readAll(file, bytes, 0))
  const line = prefix.subarray(0, prefix.indexOf("\n") + 1)
  const text = line.toString()
  const preamble = Option.getOrUndefined(Schema.decodeUnknownOption(Preamble)(text))
  if (preamble === undefined) return "it is not an effect-raft backup, or its header is corrupt"
  if (!versions.isSupported(preamble.version)) {
    return `it has format version ${preamble.version}, but this version of effect-raft reads only `
      + `${versions.plain} to ${versions.at(FeatureLevel.newest)}`
  }
  const start = line.length + 9
  const description = Option.getOrUndefined(Schema.decodeUnknownOption(Line)(text))
  if (prefix.subarray(line.length, start).toString() !== `${checksumOf(line)}\n` || description === undefined) {
    return "its header is corrupt"
  }
  return { description, start }
})

/** The size of a chunk that has its own buffer, and of one in a reused buffer. */
const chunkBytes = 256 * 1024
const reusedBytes = 1024 * 1024

/**
 * Streams the bytes from `start` to the end of the file. With `reusesBuffer`, each chunk overwrites the previous one.
 */
export const stream = (file: File, start: number, reusesBuffer: boolean): Stream.Stream<Uint8Array, StorageError> =>
  Stream.suspend(() => {
    const reused = reusesBuffer ? new Uint8Array(reusedBytes) : undefined
    return Stream.paginate(start, (offset) => {
      DeadBuffers.collectIfDue(offset)
      const chunk = reused ?? new Uint8Array(chunkBytes)
      return Effect.map(
        readAll(file, chunk, offset),
        (count) =>
          [[chunk.subarray(0, count)], count < chunk.length ? Option.none() : Option.some(offset + count)] as const
      )
    })
  })
