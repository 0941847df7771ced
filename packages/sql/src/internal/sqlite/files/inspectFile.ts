/** Determines the owner of a database file, without changing the file or its WAL. */
import * as SqliteHeader from "effect-raft/shared/SqliteHeader"
import { existsSync, statSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { pathToFileURL } from "node:url"
import type { Position } from "../../statements/protocol/statement.ts"
import { bytesAt, withFile } from "../briefAccess.ts"
import { isIntact } from "../connection/appliedIndex.ts"
import { storedVersion } from "../connection/formatVersion.ts"
import { ownTable } from "../determinism/authorizer.ts"
import { findCorruption, isCorruption } from "../integrity/integrity.ts"
import { isViolated, readRequirement } from "./checkpointRecord.ts"
import { headerBytes } from "./scrub.ts"
import { findTruncation } from "./truncation.ts"
import { hasMismatchedWal } from "./walBinding.ts"
import { hasFrames } from "./walFile.ts"

/** A database that this package has written. */
export interface OwnDatabase {
  readonly kind: "replica"
  /** The disk ID of its log. Negative if the database was marked as diverged. */
  readonly log: number | null
  readonly position: Position
  /** Whether the file already had tables when a node first opened it. Only older versions accepted such a file. */
  readonly isAdopted: boolean
  readonly isCorrupt: boolean
}

export type Found =
  | OwnDatabase
  /** There is no file, or it holds no data. */
  | { readonly kind: "nothing" }
  /** With `isUnreadable`, the file may instead be an `OwnDatabase` that has lost its first pages. */
  | { readonly kind: "foreign"; readonly what: string; readonly isUnreadable?: true }

export const isAdopted = (found: Found | undefined): boolean => found?.kind === "replica" && found.isAdopted

export const sizeOfFile = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0

/**
 * Checks the magic string, the write version and the schema format. SQLite does not report an invalid write version or
 * schema format as corruption.
 */
const hasValidHeader = (file: string): boolean => {
  const head = bytesAt(file, 0, headerBytes)
  return SqliteHeader.hasMagic(head) && (head[18] ?? 0) <= 2 && (head[47] ?? 0) <= 4
}

/**
 * A URL that opens the file without side effects. A plain read-only connection would create a WAL file, and rewrite the
 * WAL index.
 */
export const urlOf = (file: string): URL => {
  const url = pathToFileURL(file)
  if (!hasFrames(file)) url.search = "immutable=1"
  else if (existsSync(`${file}-shm`)) url.search = "readonly_shm=1"
  return url
}

const unknownOwner: Found = {
  kind: "foreign",
  what: "a corrupt SQLite database whose owner is unknown",
  isUnreadable: true
}

const applicationTables = `SELECT 1 FROM sqlite_schema WHERE name NOT GLOB '${ownTable}*' AND name NOT GLOB 'sqlite_*'`

/**
 * Confirms that an apparently empty database is empty. A corrupt page can hide the schema or the applied index, and the
 * node would then apply its log again on top of the existing rows.
 */
const emptyUnlessCorrupt = (database: DatabaseSync): Found =>
  findCorruption(database, "quick_check") === undefined && database.prepare(applicationTables).get() === undefined
    ? { kind: "nothing" }
    : unknownOwner

/** With `isCorrupt`, SQLite reads the pages that a truncated file still has. */
const read = (file: string, isCorrupt: boolean): Found => {
  using database = new DatabaseSync(urlOf(file), { readOnly: true, defensive: false })
  if (isCorrupt) database.exec("PRAGMA writable_schema = ON")
  const first = database.prepare("SELECT name FROM sqlite_schema ORDER BY rowid LIMIT 1").get()
  if (first === undefined && !isCorrupt) return emptyUnlessCorrupt(database)
  const columns = database.prepare(`PRAGMA table_info(${ownTable})`).all().map(({ name }) => name)
  if (!["term", "position", "log"].every((name) => columns.includes(name))) {
    return { kind: "foreign", what: "a SQLite database that effect-raft did not create" }
  }
  const unverified = columns.includes("unverified") ? "unverified" : "0"
  const isVersion1 = storedVersion(database) === 1
  const format = isVersion1 ? "2" : "format"
  // The casts keep a corrupt integer from exceeding JavaScript's range.
  const row = database.prepare(`SELECT CAST(term AS REAL) AS term, CAST(position AS REAL) AS position,
      CAST(log AS REAL) AS log, CAST(${unverified} AS REAL) AS unverified, CAST(${format} AS REAL) AS format,
      ${columns.includes("runtimes") ? "runtimes" : "NULL"} AS runtimes
      FROM ${ownTable} WHERE id = 0`).get()
  const position = { term: Number(row?.["term"] ?? 0), index: Number(row?.["position"] ?? 0) }
  if (!isIntact(position, row)) return unknownOwner
  const log = typeof row?.["log"] === "number" ? row["log"] : null
  const hasTables = database.prepare("SELECT 1 FROM sqlite_schema LIMIT 1 OFFSET 1").get() !== undefined
  // At index 0 no command has been applied, so any tables predate this package.
  const hadTables = first?.["name"] !== ownTable || position.index === 0 && hasTables && isVersion1
  return position.index === 0 && !hadTables && !isCorrupt
    ? emptyUnlessCorrupt(database)
    : {
      kind: "replica",
      log,
      position,
      isAdopted: hadTables,
      isCorrupt: isCorrupt || findTruncation(database) !== undefined
    }
}

/** Like `read`, but a database that violates its checkpoint record is corrupt. */
const readWithRecord = (file: string, isCorrupt: boolean): Found => {
  const requirement = readRequirement(file)
  const found = read(file, isCorrupt)
  if (found.kind === "foreign") return found
  const index = found.kind === "replica" ? found.position.index : 0
  if (!withFile(file, (main) => isViolated(requirement, file, main, index))) return found
  return found.kind === "replica" ? { ...found, isCorrupt: true } : unknownOwner
}

/** Call it only while this process has no connection to the file: closing a descriptor releases SQLite's locks. */
export const inspectFile = (file: string): Found => {
  const stats = statSync(file, { throwIfNoEntry: false })
  if (stats !== undefined && !stats.isFile()) return { kind: "foreign", what: "a directory or a device" }
  if (stats === undefined || stats.size === 0) return { kind: "nothing" }
  if (!hasValidHeader(file)) {
    return {
      kind: "foreign",
      what: "a file that is not a SQLite database, or has a corrupt header",
      isUnreadable: true
    }
  }
  if (hasMismatchedWal(file)) {
    return { kind: "foreign", what: "a SQLite database that does not match its -wal file", isUnreadable: true }
  }
  for (const isCorrupt of [false, true]) {
    try {
      return readWithRecord(file, isCorrupt)
    } catch (error) {
      if (!isCorruption(error)) throw error
    }
  }
  return unknownOwner
}
