/**
 * The database schema and row formats. SQLite has no checksums, so each row stores a checksum of its key and value.
 *
 * - `facts`: the metadata, as human-readable JSON.
 * - `entries`: the log. Each row is a slab: consecutive entries from one write. Slabs can overlap after a truncation.
 *   The later slab then overrides the rest of the earlier slab.
 * - `blocks`: the snapshots, each under its own ID. The metadata identifies the current one.
 */
import * as Entries from "effect-raft/Entries"
import { crc32 } from "effect-raft/shared/Checksum"
import * as Text from "effect-raft/shared/Text"
import { Reader, Writer } from "../disk/bytes.ts"
import * as FileVersions from "../fileVersions.ts"
import * as WalRecord from "../wal/walRecord.ts"
import type { Statement } from "./database.ts"
import type { Row } from "./statements.ts"

/** The SQLite application ID in the file header: "Raft". */
export const applicationId = 0x52616674
export const versions = FileVersions.startingAt(1)
/** The offsets of the format version and the application ID in the file header. */
export const versionOffset = 60
export const applicationIdOffset = 68

export type Table = "facts" | "entries" | "blocks"

const statement = (sql: string, ...values: Statement["values"]): Statement => ({ sql, values })

export const putVersion = (version: number): Statement => statement(`PRAGMA user_version = ${version}`)

export const create: ReadonlyArray<Statement> = [
  statement(`PRAGMA application_id = ${applicationId}`),
  putVersion(versions.plain),
  statement("CREATE TABLE facts (name TEXT PRIMARY KEY, value TEXT NOT NULL, checksum INTEGER NOT NULL) STRICT"),
  statement("CREATE TABLE entries (first INTEGER PRIMARY KEY, bytes BLOB NOT NULL, checksum INTEGER NOT NULL) STRICT"),
  statement(`CREATE TABLE blocks (
    snapshot INTEGER NOT NULL, place INTEGER NOT NULL, bytes BLOB NOT NULL, checksum INTEGER NOT NULL,
    PRIMARY KEY (snapshot, place)) STRICT`)
]

export const findVersion = statement("PRAGMA user_version")
export const findApplicationId = statement("PRAGMA application_id")
/** Returns a row if the file is an `@effect-raft/sql` database. Those databases also have a `-lock` file. */
export const findSqlTable = statement("SELECT 1 FROM sqlite_schema WHERE name = 'effect_raft'")

const checksum = (key: string, ...parts: ReadonlyArray<string | Uint8Array>): number =>
  [key, ...parts].reduce<number>((sum, part) => crc32(typeof part === "string" ? Buffer.from(part) : part, sum), 0)

// ---- facts ----

export const findFacts = statement("SELECT rowid AS row, name, value, checksum FROM facts")

export const putFact = (name: string, value: string): Statement =>
  statement("INSERT OR REPLACE INTO facts VALUES (?, ?, ?)", name, value, checksum(`facts ${name}`, value))

/** Returns the value of a row, or undefined if the row is corrupt. */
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
    const header = headerOf(slab)
    const sum = checksum(`entries ${next}`, header, slab.bytes)
    statements.push(statement("INSERT INTO entries VALUES (?, ?, ?)", next, [header, slab.bytes], sum))
    next = Entries.last(slab) + 1
  }
  return statements
}

/** Encodes the slab header: term runs and entry sizes. The payloads follow it. */
const headerOf = (slab: Entries.Entries): Uint8Array => {
  const writer = new Writer(WalRecord.layoutSize(slab))
  WalRecord.writeLayout(writer, slab)
  return writer.bytes
}

/**
 * Selects the slabs that contain entries `from` to `to`. Stops once their total size exceeds `maxBytes`. That total
 * excludes the first slab.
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

/** Returns a slab's entries up to the start of the next slab. Undefined if the slab is corrupt. */
export const entriesIn = ({ bytes, checksum: sum, first, next }: Row): Entries.Entries | undefined => {
  if (typeof first !== "number" || !Text.isBytes(bytes)) return undefined
  if (sum !== checksum(`entries ${first}`, bytes)) return undefined
  const reader = new Reader(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length))
  const entries = WalRecord.readEntries(reader, first)
  if (reader.damaged || !Entries.isWellFormed(entries)) return undefined
  const last = Entries.last(entries)
  return Entries.slice(entries, first, typeof next === "number" ? Math.min(last, next - 1) : last)
}

/** Deletes a batch of slabs whose entries are all at or before `index`. Returns one row per deleted slab. */
export const sweepEntries = (index: number): Statement =>
  statement(
    `DELETE FROM entries WHERE first IN (
      SELECT first FROM entries WHERE first < (SELECT max(first) FROM entries WHERE first <= ?) ORDER BY first LIMIT 16)
    RETURNING 1`,
    index + 1
  )

/** Selects a slab that starts at or before `index`. */
export const findSlabUpTo = (index: number): Statement =>
  statement("SELECT first FROM entries WHERE first <= ? LIMIT 1", index)

// ---- blocks ----

export const blockSize = 256 * 1024

export const addBlock = (snapshot: number, blockIndex: number, bytes: Uint8Array): Statement => {
  const sum = checksum(`blocks ${snapshot} ${blockIndex}`, bytes)
  return statement("INSERT INTO blocks VALUES (?, ?, ?, ?)", snapshot, blockIndex, [bytes], sum)
}

export const findBlocks = (snapshot: number, from: number, to: number): Statement =>
  statement(
    "SELECT rowid AS row, place, bytes, checksum FROM blocks WHERE snapshot = ? AND place BETWEEN ? AND ? ORDER BY place",
    snapshot,
    from,
    to
  )

/** Returns the bytes of a block, or undefined if it is corrupt. */
export const blockIn = (row: Row | undefined, snapshot: number, blockIndex: number): Uint8Array | undefined => {
  const bytes = row?.["bytes"]
  return Text.isBytes(bytes) && row?.["checksum"] === checksum(`blocks ${snapshot} ${blockIndex}`, bytes)
    ? bytes
    : undefined
}

/** Selects the size of a snapshot in bytes, and the highest snapshot ID. */
export const measureBlocks = (snapshot: number): Statement =>
  statement(
    `SELECT (SELECT coalesce(sum(length(bytes)), 0) FROM blocks WHERE snapshot = ?) AS size,
      (SELECT coalesce(max(snapshot), 0) FROM blocks) AS newest`,
    snapshot
  )

/** Deletes a batch of blocks whose snapshot ID is not in `snapshots`. Returns one row per deleted block. */
export const sweepBlocks = (snapshots: ReadonlyArray<number>): Statement =>
  statement(
    `DELETE FROM blocks WHERE rowid IN (
      SELECT rowid FROM blocks WHERE snapshot NOT IN (SELECT value FROM json_each(?)) LIMIT 64)
    RETURNING 1`,
    JSON.stringify(snapshots)
  )

// ---- corruption ----

/** Selects the file offset of the page that contains a row. */
export const findPage = (table: Table, row: number): Statement =>
  statement(
    `SELECT pgoffset AS offset FROM (
      SELECT pgoffset, sum(ncell) OVER (ORDER BY path) AS upTo FROM dbstat WHERE name = ? AND pagetype = 'leaf')
    WHERE upTo >= (SELECT count(*) FROM ${table} WHERE rowid <= ?) LIMIT 1`,
    table,
    row
  )
