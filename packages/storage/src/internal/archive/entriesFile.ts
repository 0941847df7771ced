/**
 * A file of archived entries. It consists of WAL records: a checkpoint that describes the entries, then the entries.
 */
import type { Log } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import * as Recovery from "effect-raft/Recovery"
import type { Storage, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { corrupt, type File, readAll } from "../disk/file.ts"
import * as WalRecord from "../wal/walRecord.ts"

/** Consecutive entries of a log. */
export interface Range {
  readonly log: Log.Log
  readonly entries: (from: number, to: number) => Stream.Stream<Entries.Entries, StorageError>
}

/** Streams entries in batches of `maxBytes`. */
export const batchesOf = (read: Storage["Service"]["read"], maxBytes: number): Range["entries"] => (from, to) =>
  from > to ? Stream.empty : Stream.paginate(from, (first) =>
    Effect.map(read(first, to, maxBytes), (batch) => {
      const last = Entries.last(batch)
      return [[batch], last < to ? Option.some(last + 1) : Option.none()] as const
    }))

const seed = 0
const emptyWrite = { hardState: undefined, truncateAfter: undefined, boundary: undefined }

export const encode = ({ entries, log }: Range): Stream.Stream<Uint8Array, StorageError> => {
  const state = { ...Recovery.fresh, log }
  const recordOf = (batch: Entries.Entries) =>
    Buffer.concat(WalRecord.encode(seed, 0, 0, { ...emptyWrite, entries: batch }, Recovery.reachOf(state)).buffers)
  const records = Stream.map(entries(log.boundary.index + 1, log.last), recordOf)
  return Stream.concat(Stream.succeed(WalRecord.encodeCheckpoint(seed, 0, state)), records)
}

const corruptAt = (file: File, offset: number) => corrupt(file.path, offset, "an archived record is corrupt")

const recordAt = Effect.fnUntraced(function*(file: File, offset: number) {
  const head = Buffer.alloc(WalRecord.headerSize)
  yield* readAll(file, head, offset)
  const header = WalRecord.decodeHeader(seed, head)
  const bytes = Buffer.alloc(header?.size ?? 0)
  yield* readAll(file, bytes, offset + head.length)
  const body = header && WalRecord.isIntact(seed, header, bytes) ? WalRecord.decodeBody(bytes) : undefined
  return { body, end: offset + head.length + bytes.length }
})

const batchAt = Effect.fnUntraced(function*(file: File, offset: number, first: number) {
  const { body, end } = yield* recordAt(file, offset)
  const batch = body?._tag === "Write" ? body.write.entries : undefined
  return batch?.first === first ? { batch, end } : yield* corruptAt(file, offset)
})

/** Verifies the whole file, and indexes its records. */
export const open = Effect.fnUntraced(function*(file: File): Effect.fn.Return<Range, StorageError> {
  const { body, end: start } = yield* recordAt(file, 0)
  if (body?._tag !== "Checkpoint") return yield* corruptAt(file, 0)
  const { log } = body.recovered
  const rows: Array<{ readonly offset: number; readonly first: number; readonly last: number }> = []
  for (let first = log.boundary.index + 1, offset = start; first <= log.last;) {
    const { batch, end } = yield* batchAt(file, offset, first)
    rows.push({ offset, first, last: Entries.last(batch) })
    first = Entries.last(batch) + 1
    offset = end
  }
  const entries: Range["entries"] = (from, to) =>
    Stream.fromArray(rows.filter(({ first, last }) => Math.max(first, from) <= Math.min(last, to))).pipe(
      Stream.mapEffect(({ first, last, offset }) =>
        Effect.map(
          batchAt(file, offset, first),
          ({ batch }) => Entries.slice(batch, Math.max(first, from), Math.min(last, to))
        )
      )
    )
  return { log, entries }
})
