/** Inspects a database of `SqliteStorage` as it is at one moment. Changes nothing and ignores the lock. */
import type { Log } from "effect-raft/engine"
import { Corrupt, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { existsSync, realpathSync, statSync } from "node:fs"
import { basename } from "node:path"
import { Databases, type View } from "../sqlite/database.ts"
import { lockOf } from "../sqlite/databaseFiles.ts"
import * as MetadataRows from "../sqlite/metadataRows.ts"
import * as OpenDatabase from "../sqlite/openDatabase.ts"
import { SnapshotBlocks } from "../sqlite/snapshotBlocks.ts"
import * as Tables from "../sqlite/tables.ts"
import { collectDamage, type Inspect, type InspectionResult, type LogFile, nothing } from "./inspectionResult.ts"

/** How many bytes of the log are in memory at once, unless one entry is larger. */
const scanBytes = 1024 * 1024

/**
 * Reads the database, which stays open until the scope closes. Returns undefined if no node has stored anything in it.
 */
export const inspect: Inspect = Effect.fnUntraced(function*(file) {
  // The journal and the lock are beside the database itself, not beside a symbolic link to it.
  const path = realpathSync(file)
  const refusals: Array<StorageError> = []
  const note = collectDamage(refusals)
  const databases = yield* Databases
  const database = yield* note(databases.look(path))
  const found = database && (yield* note(database.run("read", [Tables.findMark, Tables.findVersion])))
  const [marks = [], versions = []] = found ?? []
  const mark = marks[0]?.["application_id"]
  const isNew = mark === 0 && versions[0]?.["user_version"] === 0
  // An unreadable database, or one with another mark, belonged to a node only if it has a lock file.
  const isOurs = mark === Tables.mark || (existsSync(lockOf(path)) && !isNew)
  if (!isOurs) return undefined
  if (database === undefined || found === undefined) return { ...nothing, refusals } satisfies InspectionResult
  if (mark !== Tables.mark) {
    const reason = new Corrupt({ path, offset: Tables.markOffset, detail: "this is no storage of effect-raft" })
    return { ...nothing, refusals: [new StorageError({ reason })] } satisfies InspectionResult
  }

  const corrupt = ((yield* note(database.examine)) ?? []).map((fault) => new Corrupt(fault))
  refusals.push(...corrupt.filter((each) => each.path !== path).map((reason) => new StorageError({ reason })))
  const pages = corrupt.filter((each) => each.path === path)
  const holds = yield* contentsOf(database, note)
  // If a node would refuse the database, damaged pages are the likely reason.
  const isRefused = refusals.length > 0
  return {
    ...nothing,
    ...holds,
    refusals: isRefused ? [...refusals, ...pages.map((reason) => new StorageError({ reason }))] : refusals,
    hidden: isRefused ? [] : pages
  } satisfies InspectionResult
})

/** Reads the tables as far as possible. */
const contentsOf = Effect.fnUntraced(function*(database: View, note: ReturnType<typeof collectDamage>) {
  const { rows, version } = (yield* note(OpenDatabase.metadataIn(database))) ?? { version: Tables.versions.plain }
  const facts = rows && (yield* note(OpenDatabase.decodeMetadata(database, rows)))
  const owner = rows && MetadataRows.ownerIn(rows)
  const state = facts && (yield* note(OpenDatabase.stateIn(database, facts, scanBytes)))?.state
  if (state === undefined) return { owner, files: [fileOf(database.path, version, undefined)] }
  const { damaged: lost, number, recovered } = state
  const newest = yield* note(OpenDatabase.newestSnapshotIn(database, state))
  const { log, snapshot } = recovered
  const kept = newest === undefined ? undefined : new SnapshotBlocks(database, newest, snapshot && { snapshot, number })
  const snapshots: InspectionResult["snapshots"] = kept && {
    readSnapshot: (each, offset, length) => kept.read(each, offset, length)
  }
  return {
    owner,
    files: [fileOf(database.path, version, log)],
    recovered,
    lost,
    snapshots,
    blockSize: Tables.blockSize
  }
})

const fileOf = (path: string, format: number, log: Log.Log | undefined): LogFile => ({
  name: basename(path),
  bytes: statSync(path).size,
  format,
  entries: log && log.last > log.boundary.index ? { first: log.boundary.index + 1, last: log.last } : undefined
})
