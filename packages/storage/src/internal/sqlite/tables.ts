/**
 * The tables of a database and the format of their rows. SQLite has no checksums, so each row has one. It includes the
 * row's key.
 *
 * - `facts`: the metadata as JSON, so that people can read it.
 * - `entries`: the log in slabs, as it was written. The entries of a slab end where the next slab begins.
 * - `blocks`: the snapshots, each with its own number. The metadata tells which one is current.
 */
import * as Entries from "effect-raft/Entries"
import * as Text from "effect-raft/shared/Text"
import { crc32 } from "node:zlib"
import { Reader, Writer } from "../disk/bytes.ts"
import type { Statement } from "./database.ts"
import type { Row } from "./statements.ts"

/** The application id in the file's header: "Raft". */
export const mark = 0x52616674
/**
 * The versions of the format. A database has version 2 if it may contain memberships with a format, which the
 * programs that know only version 1 cannot read. Everything else is the same.
 */
export const versions = { plain: 1, withFormat: 2 } as const
/** The positions of both numbers in the header. */
export const [versionOffset, markOffset] = [60, 68]

export type Table = "facts" | "entries" | "blocks"

const statement = (sql: string, ...values: Statement["values"]): Statement => ({ sql, values })

export const putVersion = (version: number): Statement => statement(`PRAGMA user_version = ${version}`)

export const create: ReadonlyArray<Statement> = [
  statement(`PRAGMA application_id = ${mark}`),
  putVersion(versions.plain),
  statement("CREATE TABLE facts (name TEXT PRIMARY KEY, value TEXT NOT NULL, checksum INTEGER NOT NULL) STRICT"),
  statement("CREATE TABLE entries (first INTEGER PRIMARY KEY, bytes BLOB NOT NULL, checksum INTEGER NOT NULL) STRICT"),
  statement(`CREATE TABLE blocks (
    snapshot INTEGER NOT NULL, place INTEGER NOT NULL, bytes BLOB NOT NULL, checksum INTEGER NOT NULL,
    PRIMARY KEY (snapshot, place)) STRICT`)
]

export const findVersion = statement("PRAGMA user_version")
export const findMark = statement("PRAGMA application_id")

const checksum = (place: string, ...pieces: ReadonlyArray<string | Uint8Array>): number =>
  pieces.reduce<number>((sum, piece) => crc32(piece, sum), crc32(place))

// ---- facts ----

export const findFacts = statement("SELECT rowid AS row, name, value, checksum FROM facts")

export const putFact = (name: string, value: string): Statement =>
  statement("INSERT OR REPLACE INTO facts VALUES (?, ?, ?)", name, value, checksum(`facts ${name}`, value))

/** Returns the value of a row, or undefined if the row is damaged. */
export const valueIn = ({ checksum: sum, name, value }: Row): string | undefined =>
  typeof name === "string" && typeof value === "string" && sum === checksum(`facts ${name}`, value) ? value : undefined

// ---- entries ----

/** The maximum size of a slab, so that reading a few entries stays cheap. */
export const slabBytes = 1024 * 1024

export const dropEntriesAfter = (index: number): Statement => statement("DELETE FROM entries WHERE first > ?", index)

export const addEntries = (entries: Entries.Entries): ReadonlyArray<Statement> => {
  const statements: Array<Statement> = []
  const last = Entries.last(entries)
  for (let next = entries.first; next <= last;) {
    const slab = Entries.within(Entries.slice(entries, next, last), slabBytes)
    const head = headOf(slab)
    const sum = checksum(`entries ${next}`, head, slab.bytes)
    statements.push(statement("INSERT INTO entries VALUES (?, ?, ?)", next, [head, slab.bytes], sum))
    next = Entries.last(slab) + 1
  }
  return statements
}

/** Encodes runs and sizes. The bytes of the entries follow. */
const headOf = ({ ends, runs }: Entries.Entries): Uint8Array => {
  const writer = new Writer(4 + runs.length * 16 + 4 + ends.length * 4)
  writer.uint32(runs.length)
  for (const { start, term } of runs) {
    writer.integer(start)
    writer.integer(term)
  }
  writer.uint32(ends.length)
  ends.forEach((end, place) => writer.uint32(end - (ends[place - 1] ?? 0)))
  return writer.bytes
}

/**
 * Finds the slabs with the entries from `from` to `to`. It stops when the slabs after the first one have `maxBytes`.
 */
export const findEntries = (from: number, to: number, maxBytes: number): Statement => ({
  sql: `SELECT rowid AS row, first, bytes, checksum,
      (SELECT min(later.first) FROM entries AS later WHERE later.first > entries.first) AS next
    FROM entries
    WHERE first BETWEEN coalesce((SELECT max(first) FROM entries WHERE first <= ?), ?) AND ?
    ORDER BY first`,
  values: [from, from, to],
  maxBytes
})

/** Returns the valid entries of a slab, or undefined if it is damaged. */
export const entriesIn = ({ bytes, checksum: sum, first, next }: Row): Entries.Entries | undefined => {
  if (typeof first !== "number" || !Text.isBytes(bytes)) return undefined
  if (sum !== checksum(`entries ${first}`, bytes)) return undefined
  const reader = new Reader(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))
  const runs = reader.list(() => ({ start: reader.integer(), term: reader.integer() }))
  let end = 0
  const ends = reader.list(() => end += reader.uint32())
  const entries = { first, runs, ends, bytes: reader.rest() }
  if (reader.damaged || !Entries.isWellFormed(entries)) return undefined
  const last = Entries.last(entries)
  return Entries.slice(entries, first, typeof next === "number" ? Math.min(last, next - 1) : last)
}

/** Deletes some slabs whose entries are all at or before `index`. Returns one row for each of them. */
export const sweepEntries = (index: number): Statement =>
  statement(
    `DELETE FROM entries WHERE first IN (
      SELECT first FROM entries WHERE first < (SELECT max(first) FROM entries WHERE first <= ?) ORDER BY first LIMIT 16)
    RETURNING 1`,
    index + 1
  )

// ---- blocks ----

export const blockSize = 256 * 1024

export const addBlock = (snapshot: number, place: number, bytes: Uint8Array): Statement => {
  const sum = checksum(`blocks ${snapshot} ${place}`, bytes)
  return statement("INSERT INTO blocks VALUES (?, ?, ?, ?)", snapshot, place, [bytes], sum)
}

export const findBlocks = (snapshot: number, from: number, to: number): Statement =>
  statement(
    "SELECT rowid AS row, place, bytes, checksum FROM blocks WHERE snapshot = ? AND place BETWEEN ? AND ? ORDER BY place",
    snapshot,
    from,
    to
  )

/** Returns the bytes of a block, or undefined if it is damaged. */
export const blockIn = (row: Row | undefined, snapshot: number, place: number): Uint8Array | undefined => {
  const bytes = row?.["bytes"]
  return Text.isBytes(bytes) && row?.["checksum"] === checksum(`blocks ${snapshot} ${place}`, bytes)
    ? bytes
    : undefined
}

/** Returns the size of a snapshot in bytes, and the largest number of any snapshot. */
export const measureBlocks = (snapshot: number): Statement =>
  statement(
    `SELECT (SELECT coalesce(sum(length(bytes)), 0) FROM blocks WHERE snapshot = ?) AS size,
      (SELECT coalesce(max(snapshot), 0) FROM blocks) AS newest`,
    snapshot
  )

/** Deletes some blocks of all other snapshots. Returns one row for each of them. */
export const sweepBlocks = (snapshots: ReadonlyArray<number>): Statement =>
  statement(
    `DELETE FROM blocks WHERE rowid IN (
      SELECT rowid FROM blocks WHERE snapshot NOT IN (SELECT value FROM json_each(?)) LIMIT 64)
    RETURNING 1`,
    JSON.stringify(snapshots)
  )

// ---- damage ----

/** Finds the position of the page that contains a row. */
export const findPage = (table: Table, row: number): Statement =>
  statement(
    `SELECT pgoffset AS offset FROM (
      SELECT pgoffset, sum(ncell) OVER (ORDER BY path) AS upTo FROM dbstat WHERE name = ? AND pagetype = 'leaf')
    WHERE upTo >= (SELECT count(*) FROM ${table} WHERE rowid <= ?) LIMIT 1`,
    table,
    row
  )
