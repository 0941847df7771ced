/**
 * Read-only inspection of a storage, without taking its lock.
 *
 * If the node is running, one pass can observe a state that never existed. For example, the pass may see half of one
 * write and all of the next. The node may also replace its snapshot after the pass has read the log. Such states
 * are transient, so corruption is reported only if two consecutive passes agree on it.
 */
import type { StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Result from "effect/Result"
import * as Scope from "effect/Scope"
import { existsSync, statSync } from "node:fs"
import { basename, dirname, join, resolve } from "node:path"
import { Disk } from "../disk/disk.ts"
import { failed } from "../disk/file.ts"
import * as SnapshotNames from "../snapshots/snapshotNames.ts"
import { lockOf } from "../sqlite/databaseFiles.ts"
import * as Segment from "../wal/segment.ts"
import * as FindLogs from "./findLogs.ts"
import * as InspectDatabase from "./inspectDatabase.ts"
import * as InspectDirectory from "./inspectDirectory.ts"
import { type InspectionResult, NotAStorage } from "./inspectionResult.ts"
import * as StorageMarker from "./storageMarker.ts"

/** The maximum number of passes before an inspection fails. */
const maxPasses = 10

/** A path that cannot be listed has no log. The inspection then reports why. */
const hasLog = Effect.fnUntraced(function*(directory: string) {
  if ((yield* Segment.sequences(directory)).length > 0) return true
  return (yield* (yield* Disk).list(directory)).some((name) => SnapshotNames.parse(name) !== undefined)
}, Effect.orElseSucceed(() => false))

/** A SQL database is not read as a plain file, which would release the locks that this process may hold on it. */
const mayBeLog = (path: string) => !existsSync(lockOf(path)) || !FindLogs.isSqlDatabase(path)

const hasLogDatabase = (directory: string) => FindLogs.databasesIn(directory, mayBeLog, true).length > 0

/**
 * The absolute path of the storage that a user means by `path`. `RaftNode` keeps its log in the subdirectory `raft`.
 */
export const locate = Effect.fnUntraced(function*(path: string) {
  const nested = resolve(path, "raft")
  const wasUsed = existsSync(join(nested, "lock")) || existsSync(nested) && (yield* hasLog(nested)) ||
    hasLogDatabase(nested) && !hasLogDatabase(path)
  return wasUsed && !(yield* hasLog(resolve(path))) ? nested : resolve(path)
})

/** A node on a custom storage has no log in its directory, and has lost nothing. */
const withMarker = (error: NotAStorage): NotAStorage => {
  const { path } = error
  const marker = [path, ...basename(path) === "raft" ? [dirname(path)] : []].map(StorageMarker.pathIn).find(existsSync)
  if (marker === undefined) return error
  const detail = `${marker} records that the node keeps its log in ${StorageMarker.storageOf(marker)}. ` +
    "For a FileStorage or SqliteStorage, pass that path instead. Any other storage cannot be read offline: " +
    "check it with its own tools, and take backups from the running node"
  return new NotAStorage({ path, detail, isElsewhere: true })
}

/** Inspects a directory or a database. The files stay open until the scope closes. */
export const inspect = Effect.fnUntraced(function*(path: string) {
  const outer = yield* Effect.scope
  const database = yield* databaseAt(path)
  const read = database === undefined ? InspectDirectory.inspect(path) : InspectDatabase.inspect(database)
  let previous: string | undefined
  for (let count = 0; count < maxPasses; count++) {
    const scope = yield* Scope.fork(outer)
    const result = yield* Scope.provide(Effect.result(read), scope)
    const problems = problemsOf(result)
    if (problems === "" || problems === previous) {
      return (yield* Effect.fromResult(result)) ??
        (yield* new NotAStorage({ path, detail: "it contains neither a log nor a snapshot", isEmpty: true }))
    }
    previous = problems
    yield* Scope.close(scope, Exit.void)
  }
  return yield* failed("read", path, new Error("a running node is changing the files faster than they can be read"))
}, Effect.mapError((error) => error._tag === "NotAStorage" ? withMarker(error) : error))

/** Finds the database at `path`, which is either the file itself or its directory. Undefined if there is none. */
export const databaseAt = Effect.fnUntraced(function*(path: string) {
  if (statSync(path, { throwIfNoEntry: false })?.isFile() === true) return path
  if ((yield* Segment.sequences(path)).length > 0) return undefined
  const names = yield* (yield* Disk).list(path)
  // Snapshot files indicate a `FileStorage` that has lost its log. A database next to them belongs to the state
  // machine.
  if (names.some((name) => SnapshotNames.parse(name) !== undefined)) return undefined
  const all = names.filter((name) => name.endsWith(".db") || names.includes(lockOf(name))).sort()
  const found = all.length > 1 ? all.filter((name) => !FindLogs.isSqlDatabase(join(path, name))) : all
  const [only, ...others] = found
  if (only === undefined) return undefined
  if (others.length === 0) return join(path, only)
  return yield* new NotAStorage({ path, detail: `it contains ${found.join(" and ")}: specify one of them` })
})

const problemsOf = (result: Result.Result<InspectionResult | undefined, StorageError>): string => {
  if (Result.isFailure(result)) return result.failure.message
  const { hidden = [], lost, startupErrors = [] } = result.success ?? {}
  return [...startupErrors, ...hidden, ...(lost === undefined ? [] : [lost.found])].map(({ message }) => message).join(
    "\n"
  )
}
