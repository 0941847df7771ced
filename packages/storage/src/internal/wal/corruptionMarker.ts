/**
 * The corruption marker: a file that records corruption of the log, and the node's last term and log position.
 *
 *     magic 8 │ size of the rest 4 │ term 8 │ last index 8 │ last term 8 │ path │ offset 8 │ detail │
 *     snapshot (optional) │ checksum 4
 *
 * The marker is durable before any corrupt part of the log is removed. It is deleted when a write marks the log as
 * repaired.
 */
import type { Log } from "effect-raft/engine"
import { crc32 } from "effect-raft/shared/Checksum"
import { Corrupt, type Damaged } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { join } from "node:path"
import { Reader, stringSize, Writer } from "../disk/bytes.ts"
import { Disk } from "../disk/disk.ts"
import { corrupt } from "../disk/file.ts"
import * as SmallFile from "../disk/smallFile.ts"
import * as WalRecord from "./walRecord.ts"

export interface Marker extends Damaged {
  /**
   * The current snapshot, if its record is in the part of the log that is being removed. Cleared once the log has a new
   * record for the snapshot.
   */
  readonly snapshot?: Log.Snapshot | undefined
}

const magic = Buffer.from([0x89, 0x44, 0x6d, 0x67, 0x65, 0x0d, 0x0a, 0x1a])
const name = "damage"

/** Reads the marker. Returns undefined if there is none, and fails if it is corrupt. */
export const read = Effect.fnUntraced(function*(directory: string, seed: number) {
  const path = join(directory, name)
  const bytes = yield* SmallFile.read(path)
  if (bytes === undefined) return undefined
  return decode(seed, bytes) ?? (yield* corrupt(path, 0, "the corruption marker is itself corrupt"))
})

/**
 * Durably writes or replaces the marker. If the node crashes during this call, it finds the same corruption on restart
 * and writes the marker again.
 */
export const write = (directory: string, seed: number, marker: Marker) =>
  SmallFile.replace(directory, name, encode(seed, marker))

/** Deletes the marker. If a crash undoes the deletion, the node is repaired again, which is harmless. */
export const remove = Effect.fnUntraced(function*(directory: string) {
  const disk = yield* Disk
  yield* disk.remove(join(directory, name))
  yield* disk.syncDirectory(directory)
})

const encode = (seed: number, { found, last, lastTerm, snapshot, term }: Marker): Uint8Array => {
  const metadata = snapshot === undefined ? new Uint8Array(0) : WalRecord.encodeSnapshot(snapshot)
  const size = 24 + stringSize(found.path) + 8 + stringSize(found.detail) + metadata.length
  const writer = new Writer(magic.length + 4 + size + 4)
  writer.raw(magic)
  writer.uint32(size)
  for (const each of [term, last, lastTerm]) writer.integer(each)
  writer.string(found.path)
  writer.integer(found.offset)
  writer.string(found.detail)
  writer.raw(metadata)
  writer.uint32(crc32(writer.bytes.subarray(0, -4), seed))
  return writer.bytes
}

const decode = (seed: number, bytes: Buffer): Marker | undefined => {
  const start = magic.length + 4
  if (bytes.length < start + 4 || !bytes.subarray(0, magic.length).equals(magic)) return undefined
  if (bytes.readUInt32LE(magic.length) !== bytes.length - start - 4) return undefined
  if (crc32(bytes.subarray(0, -4), seed) !== bytes.readUInt32LE(bytes.length - 4)) return undefined
  const reader = new Reader(bytes.subarray(start, -4))
  const term = reader.integer()
  const last = reader.integer()
  const lastTerm = reader.integer()
  const path = reader.string()
  const offset = reader.integer()
  const detail = reader.string()
  const snapshot = reader.left > 0 ? WalRecord.readSnapshot(reader) : undefined
  return reader.damaged
    ? undefined
    : { term, last, lastTerm, found: new Corrupt({ path, offset, detail }), ...(snapshot && { snapshot }) }
}
