/** Inspects a point-in-time view of a `SqliteStorage` database. Read-only; ignores the lock. */
import type { Log } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import { Corrupt, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { existsSync, realpathSync, statSync } from "node:fs"
import { basename } from "node:path"
import * as ArchiveNames from "../archive/archiveNames.ts"
import { corruptRow } from "../sqlite/corruptRows.ts"
import { Databases, type View } from "../sqlite/database.ts"
import { lockOf } from "../sqlite/databaseFiles.ts"
import * as MetadataRows from "../sqlite/metadataRows.ts"
import * as OpenDatabase from "../sqlite/openDatabase.ts"
import { entriesOf } from "../sqlite/openStorage.ts"
import { SnapshotBlocks } from "../sqlite/snapshotBlocks.ts"
import * as Tables from "../sqlite/tables.ts"
import { collectDamage, emptyResult, type Inspect, type InspectionResult, type LogFile } from "./inspectionResult.ts"

/** The number of log bytes held in memory at a time, unless a single entry is larger. */
const scanBytes = 1024 * 1024

/**
 * Reads the database, which stays open until the scope closes. Returns undefined if no node has stored anything in it.
 */
export const inspect: Inspect = Effect.fnUntraced(function*(file) {
  // Resolve symbolic links, because the WAL and lock files are next to the real file.
  const path = realpathSync(file)
  const startupErrors: Array<StorageError> = []
  const collect = collectDamage(startupErrors)
  const databases = yield* Databases
  const database = yield* collect(databases.openReadOnly(path))
  const found = database && (yield* collect(database.run("read", [Tables.findApplicationId, Tables.findVersion])))
  const [applicationIds = [], versions = []] = found ?? []
  const applicationId = applicationIds[0]?.["application_id"]
  const isNew = applicationId === 0 && versions[0]?.["user_version"] === 0
  // The application ID may be corrupt, so a database with a lock file also counts as a node's storage.
  const isOurs = applicationId === Tables.applicationId || (existsSync(lockOf(path)) && !isNew)
  if (!isOurs) return undefined
  if (database === undefined || found === undefined) return { ...emptyResult, startupErrors } satisfies InspectionResult
  if (applicationId !== Tables.applicationId) {
    const [sqlTables = []] = (yield* collect(database.run("read", [Tables.findSqlTable]))) ?? []
    if (sqlTables.length > 0) return undefined
    const reason = new Corrupt({ path, offset: Tables.applicationIdOffset, detail: "not an effect-raft database" })
    return { ...emptyResult, startupErrors: [new StorageError({ reason })] } satisfies InspectionResult
  }

  const corrupt = ((yield* collect(database.examine)) ?? []).map((corruption) => new Corrupt(corruption))
  startupErrors.push(...corrupt.filter((each) => each.path !== path).map((reason) => new StorageError({ reason })))
  const pages = corrupt.filter((each) => each.path === path)
  const contents = yield* contentsOf(database, collect)
  // If a node would fail to start, report corrupt pages as startup errors, because they are the likely cause.
  const failsStartup = startupErrors.length > 0
  return {
    ...emptyResult,
    ...contents,
    archiveDirectory: ArchiveNames.besideDatabase(path),
    startupErrors: failsStartup
      ? [...startupErrors, ...pages.map((reason) => new StorageError({ reason }))]
      : startupErrors,
    hidden: failsStartup ? [] : pages
  } satisfies InspectionResult
})

/** Reads the tables up to the first corruption. */
const contentsOf = Effect.fnUntraced(function*(database: View, collect: ReturnType<typeof collectDamage>) {
  const { rows, version } = (yield* collect(OpenDatabase.metadataIn(database))) ?? { version: Tables.versions.plain }
  const metadata = rows && (yield* collect(OpenDatabase.decodeMetadata(database, rows)))
  const owner = rows && MetadataRows.ownerIn(rows)
  const state = metadata && (yield* collect(OpenDatabase.stateIn(database, metadata, scanBytes)))?.state
  if (state === undefined) return { owner, files: [fileOf(database.path, version, undefined)] }
  const { damaged: lost, number, recovered } = state
  const newest = yield* collect(OpenDatabase.newestSnapshotIn(database, state))
  const { log, snapshot } = recovered
  const blocks = newest === undefined
    ? undefined
    : new SnapshotBlocks(database, newest, snapshot && { snapshot, number })
  const snapshots: InspectionResult["snapshots"] = blocks && {
    readSnapshot: (each, offset, length) => blocks.read(each, offset, length)
  }
  return {
    owner,
    alarms: rows && MetadataRows.alarmsIn(rows),
    files: [fileOf(database.path, version, log)],
    recovered,
    lost,
    snapshots,
    takenAt: state.since,
    read: readerOf(database),
    blockSize: Tables.blockSize
  }
})

const readerOf = (database: View): InspectionResult["read"] => (from, to, maxBytes) =>
  Effect.flatMap(database.run("read", [Tables.findEntries(from, to, maxBytes)]), ([rows = []]) => {
    const entries = entriesOf(rows, from, to)
    return entries === undefined
      ? corruptRow(database, "entries", rows[0], `entries starting at ${from} are corrupt`)
      : Effect.succeed(Entries.within(entries, maxBytes))
  })

const fileOf = (path: string, format: number, log: Log.Log | undefined): LogFile => ({
  name: basename(path),
  bytes: statSync(path).size,
  format,
  entries: log && log.last > log.boundary.index ? { first: log.boundary.index + 1, last: log.last } : undefined
})
