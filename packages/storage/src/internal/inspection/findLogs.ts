/** Finds the logs of both backends in a directory. What cannot be read is left for the storage to report. */
import * as Result from "effect/Result"
import { closeSync, existsSync, openSync, readdirSync, readSync, statSync } from "node:fs"
import { join } from "node:path"
import { isLocked, realPathOf } from "../disk/lockFile.ts"
import { openPaths } from "../lifecycle.ts"
import { lockOf } from "../sqlite/databaseFiles.ts"
import * as MetadataRows from "../sqlite/metadataRows.ts"
import { ReadOnlyView } from "../sqlite/readOnlyView.ts"
import * as Tables from "../sqlite/tables.ts"
import * as SegmentHeader from "../wal/segmentHeader.ts"

export interface Log {
  readonly storage: "FileStorage" | "SqliteStorage"
  readonly path: string
  /** The node ID, if it is readable. */
  readonly owner?: string | undefined
}

export const ifReadable = <A>(read: () => A): A | undefined => Result.getOrUndefined(Result.try(read))

export const isLogFile = (name: string): boolean => /^\d{16}\b.*\.(?:wal|snapshot)$/.test(name)

const namesIn = (directory: string) => ifReadable(() => readdirSync(directory)) ?? []

const headOf = (path: string, length: number): Buffer => {
  const descriptor = openSync(path, "r")
  const bytes = Buffer.alloc(length)
  try {
    return bytes.subarray(0, readSync(descriptor, bytes))
  } finally {
    closeSync(descriptor)
  }
}

export const exists = ({ path, storage }: Log): boolean =>
  storage === "FileStorage" ? namesIn(path).some(isLogFile) : (ifReadable(() => statSync(path).size) ?? 0) > 0

export const filesIn = (path: string): ReadonlyArray<Log> => {
  const names = namesIn(path).filter(isLogFile)
  if (names.length === 0) return []
  const segment = names.find((name) => name.endsWith(".wal"))
  const decoded = segment === undefined
    ? undefined
    : ifReadable(() => SegmentHeader.decode(headOf(join(path, segment), SegmentHeader.maxSize)))
  return [{
    storage: "FileStorage",
    path,
    owner: decoded?._tag === "Header" ? decoded.header.identity.node : undefined
  }]
}

const rowsIn = (path: string, sql: string) =>
  ifReadable(() => {
    const view = new ReadOnlyView(path)
    try {
      return view.run([{ sql, values: [] }])[0]
    } finally {
      view.close()
    }
  }) ?? []

const ownerOf = (path: string) => ifReadable(() => MetadataRows.ownerIn(rowsIn(path, Tables.findFacts.sql))?.node)

/** Whether the file is a database of `@effect-raft/sql`, which may share a directory with the log. */
export const isSqlDatabase = (path: string): boolean =>
  rowsIn(ifReadable(() => realPathOf(path)) ?? path, Tables.findSqlTable.sql).length > 0

/**
 * Opens only a log with SQLite, which may create files beside a database. A log that this process has open is never
 * read as a plain file, because closing that descriptor would release its locks.
 */
const databaseAt = (path: string, isThorough: boolean): Log | undefined => {
  const stats = statSync(path)
  if (!stats.isFile() || stats.size === 0 || path.endsWith("-shm")) return undefined
  if (!isThorough && isLocked(lockOf(path))) return undefined
  if (openPaths.has(path)) return { storage: "SqliteStorage", path, owner: ownerOf(path) }
  if (!existsSync(lockOf(path)) && (!isThorough || existsSync(`${path}-shm`))) return undefined
  const head = headOf(path, Tables.applicationIdOffset + 4)
  const isLog = head.toString("latin1").startsWith("SQLite format 3") &&
    head.readUInt32BE(Tables.applicationIdOffset) === Tables.applicationId
  return isLog ? { storage: "SqliteStorage", path, owner: ownerOf(path) } : undefined
}

/** A thorough search includes databases that are in use, and copies that no node has opened. */
export const databasesIn = (directory: string, isCandidate: (path: string) => boolean, isThorough: boolean) =>
  namesIn(directory).map((name) => join(directory, name)).filter(isCandidate).flatMap((path) =>
    ifReadable(() => databaseAt(realPathOf(path), isThorough)) ?? []
  )

/** The logs in the direct subdirectories, apart from `raft` and the archives of a log. */
export const below = (directory: string, isCandidate: (path: string) => boolean): ReadonlyArray<Log> =>
  namesIn(directory).filter((name) => name !== "raft" && !name.endsWith("archive")).map((name) => join(directory, name))
    .filter(isCandidate).flatMap((place) => filesIn(place).concat(databasesIn(place, isCandidate, false)))
