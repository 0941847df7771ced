/**
 * The format of a backup: two lines of text, and then the bytes of the snapshot.
 *
 *     {"format":"effect-raft backup","version":1,"cluster":"kv",…}      the description
 *     1a2b3c4d                                                          the CRC-32 of that line
 *
 * A backup has version 2 if the membership of its snapshot has a format, and otherwise version 1, which older programs
 * can read.
 *
 * So `head -1` shows what a backup contains. The description has the size and the checksum of the snapshot.
 */
import type { StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { crc32 } from "node:zlib"
import { type File, readAll } from "../disk/file.ts"

const format = "effect-raft backup"
const versions = { plain: 1, withFormat: 2 } as const

const Count = Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER }))

export const Description = Schema.Struct({
  /** The cluster and the node that were backed up. */
  cluster: Schema.String,
  node: Schema.NonEmptyString,
  /** When the backup was made, by the clock of the machine that made it. */
  madeAt: Schema.String,
  /** The position of the last entry in the backup. */
  index: Count,
  term: Count,
  /** The members of the cluster at that entry, and those of them who voted. */
  members: Schema.Array(Schema.Struct({ id: Schema.String, address: Schema.String })),
  voters: Schema.Array(Schema.String),
  /** The size of the snapshot in bytes, and its CRC-32. */
  size: Count,
  checksum: Count,
  /** The format of the cluster's membership, if it has one. */
  clusterFormat: Schema.optionalKey(Schema.Literal(1))
})

const Line = Schema.fromJsonString(
  Schema.Struct({ format: Schema.Literal(format), version: Schema.Int, ...Description.fields })
)
const Preamble = Schema.fromJsonString(Schema.Struct({ format: Schema.Literal(format), version: Schema.Int }))

/** The maximum size of the two lines. */
const maxHeadBytes = 1024 * 1024

/** Encodes the two lines. Returns undefined if they are too long. */
export const encodeHead = (description: typeof Description.Type): Uint8Array | undefined => {
  const version = description.clusterFormat === undefined ? versions.plain : versions.withFormat
  const line = Buffer.from(`${Schema.encodeSync(Line)({ format, version, ...description })}\n`)
  const head = Buffer.concat([line, Buffer.from(`${checksumOf(line)}\n`)])
  return head.length > maxHeadBytes ? undefined : head
}

const checksumOf = (line: Uint8Array): string => crc32(line).toString(16).padStart(8, "0")

/** Reads the description and the position of the snapshot, or returns what is wrong. */
export const readHead = Effect.fnUntraced(function*(file: File) {
  const bytes = Buffer.alloc(Math.min(maxHeadBytes, yield* file.size))
  const there = bytes.subarray(0, yield* readAll(file, bytes, 0))
  const line = there.subarray(0, there.indexOf("\n") + 1)
  const text = line.toString()
  const preamble = Option.getOrUndefined(Schema.decodeUnknownOption(Preamble)(text))
  if (preamble === undefined) return "it is no backup of effect-raft, or its first line is damaged"
  if (preamble.version !== versions.plain && preamble.version !== versions.withFormat) {
    return `it has version ${preamble.version} of the format, and this program reads ${
      Object.values(versions).join(" and ")
    }`
  }
  const start = line.length + 9
  const description = Option.getOrUndefined(Schema.decodeUnknownOption(Line)(text))
  if (there.subarray(line.length, start).toString() !== `${checksumOf(line)}\n` || description === undefined) {
    return "its first line is damaged"
  }
  return { description, start }
})

const pieceBytes = 256 * 1024

/** Streams the bytes from `start` to the end of the file. */
export const stream = (file: File, start: number): Stream.Stream<Uint8Array, StorageError> =>
  Stream.paginate(start, (offset) => {
    const piece = new Uint8Array(pieceBytes)
    return Effect.map(
      readAll(file, piece, offset),
      (count) => [[piece.subarray(0, count)], count < pieceBytes ? Option.none() : Option.some(offset + count)] as const
    )
  })
