/**
 * Reads entries from WAL segments. Every record is verified again, because it may have been corrupted since startup.
 */
import type { LogPosition } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import * as Effect from "effect/Effect"
import { corrupt, failed, readAll } from "../disk/file.ts"
import type { LogIndex, Row } from "./logIndex.ts"
import * as Segment from "./segment.ts"
import * as WalRecord from "./walRecord.ts"

type Index = LogPosition.Index

export interface Source {
  readonly index: LogIndex
  readonly segments: ReadonlyArray<Segment.Segment>
}

/** Returns the entries `from` to `to`, stopping early at `maxBytes`. The whole range must be in the log. */
export const read = Effect.fnUntraced(function*(
  { index, segments }: Source,
  directory: string,
  from: Index,
  to: Index,
  maxBytes: number
) {
  // Look up the segments before the first asynchronous step, and keep them open until the last read completes.
  const found = groupAdjacent(index.between(from, to, maxBytes))
  const groups = found.flatMap((rows) => {
    const segment = segments.find(({ sequence }) => sequence === rows[0]?.segment)
    return segment === undefined ? [] : [{ rows, segment }]
  })
  const slabs = yield* Segment.keepOpenWhile(
    groups.map(({ segment }) => segment),
    Effect.forEach(groups, ({ rows, segment }) => readRows(segment, rows))
  )
  const [head, ...rest] = slabs.flat().map((slab) =>
    Entries.slice(slab, Math.max(from, slab.first), Math.min(to, Entries.last(slab)))
  )
  if (head === undefined || groups.length < found.length) {
    return yield* failed("read", directory, new Error(`some entries starting at ${from} are not in the index`))
  }
  return Entries.within(Entries.concat([head, ...rest]), maxBytes)
})

/** Groups adjacent records of a segment, so that each group takes one read call. */
const groupAdjacent = (rows: ReadonlyArray<Row>): ReadonlyArray<ReadonlyArray<Row>> => {
  const groups: Array<Array<Row>> = []
  let end = -1
  let segment = -1
  for (const row of rows) {
    if (row.segment === segment && row.offset === end) groups[groups.length - 1]?.push(row)
    else groups.push([row])
    end = row.offset + row.size
    segment = row.segment
  }
  return groups
}

const readRows = Effect.fnUntraced(function*(segment: Segment.Segment, rows: ReadonlyArray<Row>) {
  const { file } = segment
  const start = rows[0]?.offset ?? 0
  const bytes = Buffer.allocUnsafe(rows.reduce((sum, row) => sum + row.size, 0))
  const filled = bytes.subarray(0, yield* readAll(file, bytes, start))
  const slabs: Array<Entries.Entries> = []
  for (const row of rows) {
    const record = filled.subarray(row.offset - start, row.offset - start + row.size)
    const entries = entriesIn(segment, row, record)
    if (entries === undefined) {
      const detail = `entries ${row.first} to ${row.last} are corrupt`
      return yield* corrupt(file.path, row.offset, detail)
    }
    slabs.push(entries)
  }
  return slabs
})

/** Decodes a record and returns its entries that are still in the log. */
const entriesIn = ({ header: { seed } }: Segment.Segment, row: Row, bytes: Buffer) => {
  const head = WalRecord.decodeHeader(seed, bytes)
  const body = bytes.subarray(WalRecord.headerSize)
  if (head === undefined || !WalRecord.isIntact(seed, head, body)) return undefined
  const decoded = WalRecord.decodeBody(body)
  const entries = decoded?._tag === "Write" ? decoded.write.entries : undefined
  if (entries === undefined || entries.first !== row.first || Entries.last(entries) < row.last) return undefined
  return Entries.slice(entries, row.first, row.last)
}
